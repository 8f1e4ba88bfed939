/** `keelson vm start`, `stop` and `restart`. */

import {
  PowerAction,
  PowerVirtualMachineResponse,
  RunPolicy,
  UpdateVirtualMachineRequest,
  UpdateVirtualMachineResponse,
  type VirtualMachine,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { readVmDefaults } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  durationMs,
  mutationFlags,
  type Session,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { holdOf, vmKind } from './kind.ts'
import { waitForRestart } from './wait.ts'

const { getVirtualMachine, powerVirtualMachine, updateVirtualMachine } =
  VirtualMachineServiceService
const NAME = { name: argument('name of the VM', 'vm') }

const MANUAL_POLICY =
  'A libvirt VM with the run policy Manual keeps that policy and its reservation.'

/** For verbs that shut a guest down. */
export const graceFlags = {
  force: toggle('power off at once, also during a shutdown; the guest loses unsaved data'),
  gracePeriod: durationMs('time for the guest to shut down before it is powered off (default: 2m)'),
}

interface PowerOptions {
  readonly dryRun: boolean
  readonly force?: boolean
  readonly gracePeriod?: number | undefined
}

/** `vm start`. */
export const start = defineVerb({
  name: 'start',
  summary: 'start a VM, on its previous node if possible',
  description: MANUAL_POLICY,
  args: NAME,
  flags: mutationFlags,
  examples: ['vm start web', 'vm start web --dry-run'],
  run: ({ args, flags, session }) => setRunning(session, args.name, true, flags),
})

/** `vm stop`. */
export const stop = defineVerb({
  name: 'stop',
  summary: 'stop a VM and release its CPUs, memory and devices; its volumes are kept',
  description: MANUAL_POLICY,
  args: NAME,
  flags: { ...graceFlags, ...mutationFlags },
  examples: ['vm stop web', 'vm stop web --force', 'vm stop db --grace-period 10m --dry-run'],
  run: ({ args, flags, session }) => setRunning(session, args.name, false, flags),
})

/** `vm restart`. */
export const restart = defineVerb({
  name: 'restart',
  summary: 'restart a VM on its current node',
  description:
    'Requests a graceful shutdown, and powers the VM off if the guest does not respond. ' +
    'Pending spec changes take effect when it starts. With --force, this is a hard reset.',
  args: NAME,
  flags: { ...graceFlags, ...mutationFlags, ...waitFlags },
  examples: ['vm restart web', 'vm restart web --no-wait', 'vm restart web --force'],
  async run({ args: { name }, flags, session }) {
    const { dryRun, gracePeriod, wait } = flags
    const asked = await power(
      session,
      await read(session, name),
      PowerAction.POWER_ACTION_RESTART,
      flags,
    )
    const virtualMachine =
      wait && !dryRun ? await waitForRestart(session, asked, gracePeriod) : asked
    const json = PowerVirtualMachineResponse.toJSON({ virtualMachine })
    await session.print(
      dryRun
        ? outcomeView(`vm/${name}`, 'would be restarted', json)
        : rowView(vmKind, virtualMachine, json),
    )
  },
})

async function setRunning(
  session: Session,
  name: string,
  isRunning: boolean,
  options: PowerOptions,
): Promise<void> {
  const { dryRun } = options
  const client = await session.client()
  const before = await read(session, name)
  const runPolicy = isRunning ? RunPolicy.RUN_POLICY_ALWAYS : RunPolicy.RUN_POLICY_HALTED
  const action = isRunning ? PowerAction.POWER_ACTION_START : PowerAction.POWER_ACTION_STOP
  const request = UpdateVirtualMachineRequest.fromPartial({ name, runPolicy, dryRun })
  const response: UpdateVirtualMachineResponse = isByHand(before)
    ? { virtualMachine: await power(session, before, action, options), placementReport: undefined }
    : await client.call(updateVirtualMachine, {
        ...request,
        graceSeconds: await graceSecondsOf(session, options),
      })
  const json = UpdateVirtualMachineResponse.toJSON(response)
  const outcome = isRunning ? 'would be started' : 'would be stopped'
  if (dryRun) return session.print(outcomeView(`vm/${name}`, outcome, json))
  await session.print(rowView(vmKind, response.virtualMachine, json))
}

/** The `grace_seconds` of a request, from `graceFlags`. */
export async function graceSecondsOf(
  session: Session,
  { force, gracePeriod }: PowerOptions,
): Promise<number | undefined> {
  if (force && gracePeriod !== undefined) throw usageError('use either --force or --grace-period')
  const graceMs = force ? 0 : gracePeriod
  if (graceMs === undefined) return undefined
  if (graceMs > 86_400_000) throw usageError('--grace-period must be at most 24h')
  // Coordinators without VM defaults would silently ignore the grace period too.
  if (!(await readVmDefaults(await session.client())).defaults)
    throw new KeelsonError('UNIMPLEMENTED', 'upgrade the coordinator to choose a grace period')
  return Math.ceil(graceMs / 1_000)
}

function isByHand(vm: VirtualMachine): boolean {
  const isLibvirt = vm.status?.engine
    ? vm.status.engine.name === 'libvirt'
    : holdOf(vm) !== undefined
  return vm.spec?.runPolicy === RunPolicy.RUN_POLICY_MANUAL && isLibvirt
}

async function read(session: Session, name: string): Promise<VirtualMachine> {
  const { virtualMachine } = await (await session.client()).call(getVirtualMachine, { name })
  return requireResponseField(virtualMachine, `VM "${name}"`)
}

async function power(
  session: Session,
  { meta, status }: VirtualMachine,
  action: PowerAction,
  options: PowerOptions,
): Promise<VirtualMachine> {
  const name = meta?.name ?? ''
  const request = {
    name,
    action,
    dryRun: options.dryRun,
    graceSeconds: await graceSecondsOf(session, options),
    seenStarts: status?.starts ?? 0,
  }
  const { virtualMachine } = await (await session.client()).call(powerVirtualMachine, request)
  return requireResponseField(virtualMachine, `VM "${name}"`)
}
