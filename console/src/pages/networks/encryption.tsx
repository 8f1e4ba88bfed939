/**
 * The page that turns WireGuard encryption of DRBD and overlay traffic on or off, and shows its
 * status on each node.
 */
import type { NodeTransitEncryption, TransitEncryptionPhase } from '@keelson/shared/model'
import { getTransitEncryption, updateSettings } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Action, ActionButtons, NEW_RESOURCE } from '../../actions/index.ts'
import { type Column, CopyCommand, QueryView, Section, Table } from '../../components/index.ts'
import { type Named, useQuery } from '../../data/index.ts'

const COLUMNS: readonly Column<NodeTransitEncryption>[] = [
  ['Node', ({ node }) => node, 'strong'],
  ['Address', ({ address }) => address],
  ['Encrypted', ({ encrypted }) => (encrypted ? 'yes' : 'no')],
  ['Public key', ({ publicKey }) => (publicKey ? <code>{publicKey}</code> : 'none')],
  ['Problem', ({ problem }) => problem || 'none'],
]

function switchAction(enabled: boolean): Action<Named> {
  return {
    title: enabled ? 'Enable encryption' : 'Disable encryption',
    done: 'started',
    method: 'UpdateSettings',
    async run(_row, _values, { send }) {
      await send(updateSettings, {
        values: { 'network.transit-encryption': enabled ? 'on' : 'off' },
      })

      return `nodes switch to ${enabled ? 'WireGuard' : 'plain text'} one at a time`
    },
  }
}

const ENABLE = switchAction(true)
const DISABLE = switchAction(false)

function actionsIn(phase: TransitEncryptionPhase): readonly Action<Named>[] {
  return [phase === 'Enabling' || phase === 'Enabled' ? DISABLE : ENABLE]
}

export function Encryption(): JSX.Element {
  const answer = useQuery(getTransitEncryption, {}, { on: ['cluster', 'node', 'wireguard'] })
  return (
    <div class="page">
      <header class="title">
        <h1>Encryption in transit</h1>
        <span class="acts">
          {answer.value?.status && (
            <ActionButtons
              actions={actionsIn(answer.value.status.phase)}
              rows={[NEW_RESOURCE]}
              noun="cluster"
            />
          )}
          <CopyCommand command="keelson cluster transit-encryption show" />
        </span>
      </header>
      <div class="grid">
        <QueryView of={answer}>
          {({ status }) =>
            status && (
              <Section title={status.phase}>
                <Table
                  caption="Nodes"
                  columns={COLUMNS}
                  rows={status.nodes}
                  empty="No node encrypts DRBD or overlay traffic."
                />
              </Section>
            )
          }
        </QueryView>
      </div>
    </div>
  )
}
