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
import { usageError } from '../../errors/index.ts'
import { chosenNames, runForEachResource, selectionFlags } from '../../noun/index.ts'
import type { View } from '../../output/index.ts'
import {
  joinViews,
  listView,
  outcomeView,
  requireResponseField,
  rowView,
} from '../../resource/index.ts'
import {
  defineVerb,
  durationMs,
  mutationFlags,
  optionalArguments,
  optionalWait,
  type Session,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { holdOf, vmKind, vmPhase } from './kind.ts'
import { readVm } from './read.ts'
import {
  conditionMessage,
  isRunning,
  obstacleOf,
  waitForRestart,
  waitForRunning,
  waitForStopped,
} from './wait.ts'

const { powerVirtualMachine, updateVirtualMachine } = VirtualMachineServiceService

const NAMES = { name: optionalArguments('one or more VM names', 'vm') }

const batchFlags = {
  ...selectionFlags,
  yes: toggle('with --selector: skip the confirmation prompt at a terminal'),
  ...mutationFlags,
} as const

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

interface BatchOptions extends PowerOptions {
  readonly selector: string | undefined
  readonly yes: boolean
  readonly wait: boolean
}

/** A request that the coordinator has accepted. */
interface Accepted {
  readonly vm: VirtualMachine
  /** The response, with a later state of the VM. */
  toJson(virtualMachine: VirtualMachine): unknown
}

interface Transition {
  readonly outcome: 'started' | 'stopped' | 'restarted'
  request(vm: VirtualMachine, name: string): Promise<Accepted>
  wait(vm: VirtualMachine): Promise<VirtualMachine>
}

/** `vm start`. */
export const start = defineVerb({
  name: 'start',
  summary: 'start VMs, on their previous nodes if possible',
  description: MANUAL_POLICY,
  args: NAMES,
  flags: { ...batchFlags, wait: optionalWait('wait up to 10m until the guests are running') },
  examples: ['vm start web', 'vm start web db --wait', 'vm start -l app=shop --dry-run'],
  run: ({ args, flags, session }) =>
    changePower(session, args.name, flags, {
      outcome: 'started',
      async request(vm, name) {
        const accepted = await setRunning(session, name, vm, true, flags)
        if (!flags.wait) warnIfStuck(session, vm)
        return accepted
      },
      wait: (vm) => waitForRunning(session, vm),
    }),
})

/** `vm stop`. */
export const stop = defineVerb({
  name: 'stop',
  aliases: ['shutdown'],
  summary: 'stop VMs and release their CPUs, memory and devices; their volumes are kept',
  description: MANUAL_POLICY,
  args: NAMES,
  flags: { ...graceFlags, ...batchFlags, wait: optionalWait('wait until the guests are off') },
  examples: [
    'vm stop web db --wait',
    'vm stop web --force',
    'vm stop -l app=shop --grace-period 10m --dry-run',
  ],
  run: ({ args, flags, session }) =>
    changePower(session, args.name, flags, {
      outcome: 'stopped',
      request: (vm, name) => setRunning(session, name, vm, false, flags),
      wait: (vm) => waitForStopped(session, vm, flags.gracePeriod),
    }),
})

/** `vm restart`. */
export const restart = defineVerb({
  name: 'restart',
  aliases: ['reboot'],
  summary: 'restart VMs on their current nodes, all at once',
  description:
    'Requests a graceful shutdown, and powers the VM off if the guest does not respond. ' +
    'Pending spec changes take effect when it starts. With --force, this is a hard reset.',
  args: NAMES,
  flags: { ...graceFlags, ...batchFlags, ...waitFlags },
  examples: ['vm restart web', 'vm restart web db --no-wait', 'vm restart web --force'],
  run: ({ args, flags, session }) =>
    changePower(session, args.name, flags, {
      outcome: 'restarted',
      request: async (vm) => ({
        vm: await power(session, vm, PowerAction.POWER_ACTION_RESTART, flags),
        toJson: (virtualMachine) => PowerVirtualMachineResponse.toJSON({ virtualMachine }),
      }),
      wait: (vm) => waitForRestart(session, vm, flags.gracePeriod),
    }),
})

/** Sends all requests before the first wait, so that the guests work in parallel. */
async function changePower(
  session: Session,
  given: readonly string[],
  { dryRun, selector, wait, yes }: BatchOptions,
  transition: Transition,
): Promise<void> {
  const definition = { kind: vmKind, resource: 'VirtualMachine' } as const
  const names = await chosenNames(session, definition, given, selector)
  if (selector !== undefined && !dryRun && !yes) await confirm(session, names, transition)

  const rows: VirtualMachine[] = []
  const requested = new Map<string | undefined, Accepted>()

  async function begin(name: string): Promise<View | (() => Promise<View>)> {
    // A VM that is named twice, perhaps once with its tenant, must not restart twice.
    const before = await readVm(session, name)
    const accepted = requested.get(before.meta?.uid) ?? (await transition.request(before, name))
    requested.set(before.meta?.uid, accepted)

    const { toJson, vm } = accepted
    if (dryRun) return outcomeView(`vm/${name}`, `would be ${transition.outcome}`, toJson(vm))

    return async () => {
      const last = wait ? await transition.wait(vm) : vm
      rows.push(last)
      return rowView(vmKind, last, toJson(last))
    }
  }

  const asTable = (views: readonly View[]): View => listView(vmKind, rows, joinViews(views).json)
  await runForEachResource(session, names, begin, dryRun ? joinViews : asTable)

  const isStopping =
    transition.outcome === 'stopped' && rows.some((vm) => vmPhase(vm) !== 'Stopped')
  if (isStopping && session.terminal.stderr.isTTY) {
    session.progress.note('The shutdown continues in the background; --wait waits for it.')
  }
}

async function confirm(
  { terminal }: Session,
  names: readonly string[],
  { outcome }: Transition,
): Promise<void> {
  if (!terminal.ask || names.length === 0) return

  const lines = names.map((name) => `vm/${name}\n`).join('')
  const answer = await terminal.ask(`${lines}These VMs will be ${outcome}. Continue? [y/N] `)
  if (!/^y(es)?$/i.test(answer.trim())) throw usageError(`nothing was ${outcome}`)
}

/** Starting a VM that is already meant to run changes nothing, so say what it is waiting for. */
function warnIfStuck({ progress }: Session, vm: VirtualMachine): void {
  if (vm.spec?.runPolicy !== RunPolicy.RUN_POLICY_ALWAYS || isRunning(vm)) return

  const reason = obstacleOf(vm) ?? conditionMessage(vm, 'Ready')
  if (reason) progress.warn(`vm/${vmKind.id(vm)} is not running yet: ${reason}`)
}

async function setRunning(
  session: Session,
  name: string,
  before: VirtualMachine,
  isOn: boolean,
  options: PowerOptions,
): Promise<Accepted> {
  const { dryRun } = options
  const client = await session.client()
  const runPolicy = isOn ? RunPolicy.RUN_POLICY_ALWAYS : RunPolicy.RUN_POLICY_HALTED
  const action = isOn ? PowerAction.POWER_ACTION_START : PowerAction.POWER_ACTION_STOP
  const request = UpdateVirtualMachineRequest.fromPartial({ name, runPolicy, dryRun })
  const response: UpdateVirtualMachineResponse = isByHand(before)
    ? { virtualMachine: await power(session, before, action, options), placementReport: undefined }
    : await client.call(updateVirtualMachine, {
        ...request,
        graceSeconds: graceSecondsOf(options),
      })

  return {
    vm: requireResponseField(response.virtualMachine, `VM "${name}"`),
    toJson: (virtualMachine) =>
      UpdateVirtualMachineResponse.toJSON({ ...response, virtualMachine }),
  }
}

/** The `grace_seconds` of a request, from `graceFlags`. */
export function graceSecondsOf({ force, gracePeriod }: PowerOptions): number | undefined {
  if (force && gracePeriod !== undefined) throw usageError('use either --force or --grace-period')

  const graceMs = force ? 0 : gracePeriod
  if (graceMs === undefined) return undefined
  if (graceMs > 86_400_000) throw usageError('--grace-period must be at most 24h')

  return Math.ceil(graceMs / 1_000)
}

function isByHand(vm: VirtualMachine): boolean {
  const isLibvirt = vm.status?.engine
    ? vm.status.engine.name === 'libvirt'
    : holdOf(vm) !== undefined

  return vm.spec?.runPolicy === RunPolicy.RUN_POLICY_MANUAL && isLibvirt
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
    graceSeconds: graceSecondsOf(options),
    seenStarts: status?.starts ?? 0,
  }

  const { virtualMachine } = await (await session.client()).call(powerVirtualMachine, request)
  return requireResponseField(virtualMachine, `VM "${name}"`)
}
