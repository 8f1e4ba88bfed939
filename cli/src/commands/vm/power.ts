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
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  type Session,
  type Verb,
  waitFlags,
} from '../../verb/index.ts'
import { vmKind } from './kind.ts'
import { waitForRestart } from './wait.ts'

const { getVirtualMachine, powerVirtualMachine, updateVirtualMachine } =
  VirtualMachineServiceService
const NAME = { name: argument('name of the VM', 'vm') }

/** `vm start`. */
export const start = running({
  name: 'start',
  summary: 'start a VM, on its previous node if possible',
  runPolicy: RunPolicy.RUN_POLICY_ALWAYS,
  action: PowerAction.POWER_ACTION_START,
  outcome: 'would be started',
})

/** `vm stop`. */
export const stop = running({
  name: 'stop',
  summary: 'stop a VM and release its CPUs, memory and devices; its volumes are kept',
  runPolicy: RunPolicy.RUN_POLICY_HALTED,
  action: PowerAction.POWER_ACTION_STOP,
  outcome: 'would be stopped',
})

/** `vm restart`. */
export const restart = defineVerb({
  name: 'restart',
  summary: 'restart a VM on its current node',
  description:
    'Requests a graceful shutdown, and powers the VM off if the guest does not respond. ' +
    'Pending spec changes take effect when it starts.',
  args: NAME,
  flags: { ...mutationFlags, ...waitFlags },
  examples: ['vm restart web', 'vm restart web --no-wait'],
  async run({ args: { name }, flags: { dryRun, wait }, session }) {
    const asked = await power(
      session,
      await read(session, name),
      PowerAction.POWER_ACTION_RESTART,
      dryRun,
    )
    const virtualMachine = wait && !dryRun ? await waitForRestart(session, asked) : asked
    const json = PowerVirtualMachineResponse.toJSON({ virtualMachine })
    await session.print(
      dryRun
        ? outcomeView(`vm/${name}`, 'would be restarted', json)
        : rowView(vmKind, virtualMachine, json),
    )
  },
})

function running(verb: {
  readonly name: string
  readonly summary: string
  readonly runPolicy: RunPolicy
  /** For a VM with a manual run policy. */
  readonly action: PowerAction
  readonly outcome: string
}): Verb {
  const { action, outcome, runPolicy } = verb
  return defineVerb({
    name: verb.name,
    summary: verb.summary,
    description: 'A libvirt VM with the run policy Manual keeps that policy and its reservation.',
    args: NAME,
    flags: mutationFlags,
    examples: [`vm ${verb.name} web`, `vm ${verb.name} web --dry-run`],
    async run({ args: { name }, flags: { dryRun }, session }) {
      const client = await session.client()
      const before = await read(session, name)
      const request = UpdateVirtualMachineRequest.fromPartial({ name, runPolicy, dryRun })
      const response = isByHand(before)
        ? {
            virtualMachine: await power(session, before, action, dryRun),
            placementReport: undefined,
          }
        : await client.call(updateVirtualMachine, request)
      const json = UpdateVirtualMachineResponse.toJSON(response)
      if (dryRun) return session.print(outcomeView(`vm/${name}`, outcome, json))
      await session.print(rowView(vmKind, response.virtualMachine, json))
    },
  })
}

function isByHand({ spec, status }: VirtualMachine): boolean {
  return spec?.runPolicy === RunPolicy.RUN_POLICY_MANUAL && status?.engine?.name === 'libvirt'
}

async function read(session: Session, name: string): Promise<VirtualMachine> {
  const { virtualMachine } = await (await session.client()).call(getVirtualMachine, { name })
  return requireResponseField(virtualMachine, `VM "${name}"`)
}

async function power(
  session: Session,
  { meta, status }: VirtualMachine,
  action: PowerAction,
  dryRun: boolean,
): Promise<VirtualMachine> {
  const name = meta?.name ?? ''
  const request = { name, action, dryRun, seenStarts: status?.starts ?? 0 }
  const { virtualMachine } = await (await session.client()).call(powerVirtualMachine, request)
  return requireResponseField(virtualMachine, `VM "${name}"`)
}
