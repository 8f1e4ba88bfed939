/** `keelson node maintenance verify`: check whether a node is safe to reboot. */
import { CheckRebootResponse, NodeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { argument, defineVerb } from '../../verb/index.ts'

/** `node maintenance verify`. */
export const canReboot = defineVerb({
  name: 'verify',
  summary: 'check whether a node is safe to reboot',
  description:
    'A reboot is safe if every volume stays available and keeps an up-to-date replica. Exits ' +
    'with 0 if it is safe and 4 if not.',
  args: { name: argument('name of the node', 'node') },
  examples: ['node maintenance verify n1', 'node maintenance verify n1 -o json'],
  async run({ args: { name }, session }) {
    const client = await session.client()
    const response = await client.call(NodeServiceService.checkReboot, { name })
    const { reasons, safe } = response
    await session.print({
      json: { safe, ...(CheckRebootResponse.toJSON(response) as object) },
      names: safe ? [`node/${name}`] : [],
      human: ({ paint }) => (safe ? `node/${name} ${paint('can be rebooted', 'good')}\n` : ''),
    })

    if (!safe) {
      throw new KeelsonError('FAILED_PRECONDITION', `node ${name} is not safe to reboot now`, {
        reason: 'breaks-redundancy',
        details: reasons,
      })
    }
  },
})
