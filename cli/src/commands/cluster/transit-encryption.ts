/**
 * `keelson cluster transit-encryption`: show, enable or disable WireGuard encryption of DRBD and
 * overlay traffic.
 */
import { GetTransitEncryptionResponse, ReplicationServiceService } from '@keelson/shared/api'
import { transitEncryptionCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { NodeTransitEncryption, TransitEncryption } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { type Column, describe, type View } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import {
  defineVerb,
  mutationFlags,
  type Session,
  type VerbGroup,
  waitFlags,
} from '../../verb/index.ts'

const POLL_MS = 500

const COLUMNS: readonly Column<NodeTransitEncryption>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'ENCRYPTED', cell: ({ encrypted }) => (encrypted ? 'yes' : 'no') },
  { title: 'PUBLIC KEY', cell: ({ publicKey }) => publicKey },
  { title: 'PROBLEM', cell: ({ problem }) => problem },
]

const show = defineVerb({
  name: 'show',
  summary: 'show which nodes encrypt DRBD and overlay traffic',
  examples: ['cluster transit-encryption show', 'cluster transit-encryption show -o json'],
  async run({ session }) {
    await session.print(statusView(await fetchStatus(session), false))
  },
})

const enable = defineVerb({
  name: 'enable',
  hidden: true,
  summary: 'send DRBD and overlay traffic through WireGuard',
  description:
    'Nodes need wireguard-tools and UDP port 6094. Once all tunnels work, the nodes switch one ' +
    'at a time while volumes and VMs stay in use.',
  flags: { ...mutationFlags, ...waitFlags },
  examples: [
    'cluster transit-encryption enable --dry-run',
    'cluster transit-encryption enable --timeout 10m',
  ],
  run: ({ flags, session }) => change(session, true, flags),
})

const disable = defineVerb({
  name: 'disable',
  hidden: true,
  summary: 'send DRBD and overlay traffic in plain text again',
  description: 'The nodes switch one at a time, and then delete their tunnels and keys.',
  flags: { ...mutationFlags, ...waitFlags },
  examples: ['cluster transit-encryption disable', 'cluster transit-encryption disable --no-wait'],
  run: ({ flags, session }) => change(session, false, flags),
})

async function change(
  session: Session,
  enabled: boolean,
  { dryRun, wait }: { readonly dryRun: boolean; readonly wait: boolean },
): Promise<void> {
  const client = await session.client()
  const request = { enabled, dryRun }
  const response = await client.call(ReplicationServiceService.setTransitEncryption, request)
  const status =
    wait && !dryRun
      ? await waitForRollout(session, enabled).finally(session.progress.clear)
      : statusOf(response)

  await session.print(statusView(status, dryRun))
}

async function waitForRollout(session: Session, enabled: boolean): Promise<TransitEncryption> {
  const { progress, terminal, timeoutMs } = session
  const deadline = terminal.clock.now() + timeoutMs
  for (;;) {
    const status = await fetchStatus(session)
    const { nodes, phase } = status
    if (phase === (enabled ? 'Enabled' : 'Disabled')) return status

    if (enabled !== (phase === 'Enabling' || phase === 'Enabled')) {
      throw new KeelsonError('ABORTED', `another request changed encryption in transit to ${phase}`)
    }

    const summary = `${nodes.filter((one) => one.encrypted).length} of ${nodes.length} nodes encrypt`
    const problems = nodes.flatMap(({ node, problem }) => (problem ? `${node}: ${problem}` : []))
    progress.show([summary, ...problems].join('; '))

    if (terminal.clock.now() >= deadline) {
      throw new KeelsonError('DEADLINE_EXCEEDED', `timed out while ${summary}`, {
        details: [...problems, 'the rollout continues: keelson cluster transit-encryption show'],
      })
    }

    await sleep(terminal.clock, POLL_MS, terminal.signal)
  }
}

async function fetchStatus(session: Session): Promise<TransitEncryption> {
  const client = await session.client()
  return statusOf(await client.call(ReplicationServiceService.getTransitEncryption, {}))
}

function statusOf({ status }: GetTransitEncryptionResponse): TransitEncryption {
  return transitEncryptionCodec.read(requireResponseField(status, 'encryption status'), 'status')
}

function statusView(status: TransitEncryption, dryRun: boolean): View {
  return {
    json: GetTransitEncryptionResponse.toJSON({ status: transitEncryptionCodec.write(status) }),
    names: ['cluster/transit-encryption'],
    human({ paint }) {
      const to = describe(paint)
      to.fields([['Encryption in transit', status.phase]])
      to.table(COLUMNS, status.nodes)
      if (dryRun) to.line('Dry run: nothing was changed.')
      return to.text()
    },
  }
}

export const transitEncryption: VerbGroup = {
  name: 'transit-encryption',
  summary: 'show the encryption of DRBD and overlay traffic',
  verbs: [show, enable, disable],
}
