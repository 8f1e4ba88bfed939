/**
 * Follows every command in the findings. They are sent without the consent that excuses a loss, so
 * the safety checks report any loss that they cause.
 */

import type { Command, CommandFields } from '@keelson/coordinator/kinds'
import { ACTOR } from '../admin.ts'
import type { Run } from '../overlapping/run.ts'
import { request } from '../request.ts'
import { readStatus } from './status.ts'

const COMMAND = /keelson ([^;,")]+)/g
const READS = /^\S+ (\S+ )?(show|list|status|plan|hardware)\b|--dry-run$/
const DISCARDS = /^volume (attach .* --force|resolve .* --discard \S+)$/
const NAMES_LOSS = / discard|lost for good|may lack recent writes/

type Action = (run: Run, first: string, second: string) => unknown

const ACTIONS: readonly (readonly [RegExp, Action])[] = [
  [/^node confirm-off (\S+)$/, confirmOff],
  [/^node delete (\S+) --lost$/, deleteIfDestroyed],
  [/^node resume (\S+)$/, (run, node) => send(run, 'RestoreNode', { node })],
  [/^operation cancel (\S+)$/, (run, name) => send(run, 'CancelOperation', { name })],
  [/^vm migrate (\S+)(?: --(allow-restart|with-local-disks))?$/, moveVm],
  [/^vm stop (\S+)$/, stopVm],
  [/^vm rescue disable (\S+)$/, (run, name) => send(run, 'UnrescueVirtualMachine', { name })],
  [
    /^vm delete (\S+) --force$/,
    (run, name) => send(run, 'DeleteVirtualMachine', { name, keepVolumes: false, force: true }),
  ],
  [
    /^volume detach (\S+) --node (\S+)$/,
    (run, volume, node) => send(run, 'DetachVolume', { volume, node }),
  ],
  [
    /^volume replica remove (\S+) --node (\S+)$/,
    (run, volume, node) => send(run, 'RemoveReplica', { volume, node }),
  ],
  [
    /^volume migrate (\S+) --replicas 3$/,
    (run, volume) => send(run, 'MigrateVolume', { volume, replicas: 3, leaveSnapshots: false }),
  ],
  [/^cluster start$/, startCluster],
]

/** Runs the command of each open finding, and those in its effect. */
export async function followAdvice(run: Run): Promise<void> {
  const { world } = run

  for (const { command, effect, reason } of readStatus(world)?.findings ?? []) {
    for (const [, line = ''] of `${command}; ${effect}`.matchAll(COMMAND)) {
      // A last resort has to name its price, and must not be the finding's own command.
      const isLastResort = DISCARDS.test(line) && NAMES_LOSS.test(effect) && !command.includes(line)
      if (READS.test(line) || isLastResort) continue

      const [pattern, action] = ACTIONS.find(([one]) => one.test(line)) ?? []
      if (!pattern || !action) return world.report(`unknown advice: ${reason} suggests "${line}"`)

      const [, first = '', second = ''] = pattern.exec(line)!
      await action(run, first, second)
    }
  }
}

async function send<T extends Command['type']>(
  { world }: Run,
  type: T,
  fields: CommandFields<T>,
): Promise<void> {
  const isAccepted = await request(world, ({ admission }) => admission.plain(type, ACTOR, fields))
  world.note(`ADVICE ${type} ${isAccepted ? 'accepted' : 'refused'} ${JSON.stringify(fields)}`)
}

function moveVm(run: Run, name: string, flag: string): Promise<void> {
  return send(run, 'MoveVirtualMachine', {
    name,
    toNode: '',
    ...(flag === 'allow-restart' && { allowRestart: true }),
    ...(flag === 'with-local-disks' && { withLocalDisks: true }),
  })
}

function stopVm(run: Run, name: string): Promise<void> {
  const unchanged = { setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
  return send(run, 'UpdateVirtualMachine', { ...unchanged, name, runPolicy: 'Halted' })
}

/** The advice applies only to a node that is off, so the administrator makes sure of that. */
function confirmOff(run: Run, node: string): Promise<void> {
  run.faults.powerOff(node)
  return send(run, 'ConfirmNodeOff', { node, why: 'its power was cut' })
}

async function deleteIfDestroyed(run: Run, node: string): Promise<void> {
  if (run.destroyedNode === node) await send(run, 'LoseNode', { node, acceptDataLoss: false })
}

function startCluster(run: Run): Promise<void> {
  const connectedNodes = run.world.hosts
    .filter((host) => host.isConnected())
    .map(({ name }) => name)

  return send(run, 'StartCluster', { connectedNodes, withoutNodes: [] })
}
