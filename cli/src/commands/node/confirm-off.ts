/**
 * `keelson node confirm-off`: confirm that an unreachable node is powered off, to allow failover
 * (manual fencing).
 */
import { ConfirmNodeOffResponse, NodeServiceService } from '@keelson/shared/api'
import { describe } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text } from '../../verb/index.ts'

/** `node confirm-off`. */
export const confirmOff = defineVerb({
  name: 'confirm-off',
  summary: 'confirm that an unreachable node is powered off, to allow failover (manual fencing)',
  description:
    'Use this only if the node has no power or its kernel has stopped. The guests of a ' +
    'partitioned node may still be running. No write is given up: a volume whose sole copy is on ' +
    "the node keeps waiting for it. Fails while the node's agent is connected or another node " +
    "can reach it. The confirmation is cleared when the agent or one of the node's DRBD " +
    'devices reconnects.',
  args: { name: argument('name of the node', 'node') },
  flags: {
    reason: text('text', 'note for the record on how you verified that the node is off'),
    ...mutationFlags,
  },
  examples: ['node confirm-off n3 --dry-run', 'node confirm-off n3 --reason "power cut by hand"'],
  async run({ args: { name }, flags: { dryRun, reason = '' }, session }) {
    const client = await session.client()
    const request = { name, reason, dryRun }
    const response = await client.call(NodeServiceService.confirmNodeOff, request)
    const { releasedVolumes, virtualMachines, waitingVolumes } = response
    const outcome = dryRun ? 'would count as off' : 'counts as off'
    const json = ConfirmNodeOffResponse.toJSON(response)
    const view = outcomeView(`node/${name}`, outcome, json)
    await session.print({
      ...view,
      human(style) {
        const to = describe(style.paint)
        to.fields([
          ['Released volumes', releasedVolumes.join(', ')],
          ['VMs that can fail over', virtualMachines.join(', ')],
          [`Only ${name} has their newest data`, waitingVolumes.join(', '), 'warning'],
        ])

        return view.human(style) + to.text()
      },
    })
  },
})
