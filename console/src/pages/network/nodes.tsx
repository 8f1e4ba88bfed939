/** The status of a network on each node that needs it. */
import type { NetworkNode } from '@keelson/shared/model'
import { Section, State, Table } from '../../components/index.ts'
import { count } from '../../format.ts'
import { NodeLink } from '../resource-list/index.ts'

/** In large networks the remaining nodes are healthy, and not worth listing. */
const MOST = 50

/** The network's nodes, with those that lack it first. */
export function NetworkNodes({ of: nodes }: { readonly of: readonly NetworkNode[] }) {
  const notReady = nodes.filter(({ ready }) => !ready)
  const rows = [...notReady, ...nodes.filter(({ ready }) => ready)].slice(0, MOST)
  const note = rows.length < nodes.length ? `${rows.length} of ${count(nodes.length)}` : undefined
  return (
    <Section title="Nodes" note={note}>
      <Table
        caption="Nodes"
        columns={[
          ['Node', ({ node }) => <NodeLink name={node} />],
          ['Bridge', ({ bridge }) => bridge || '–', 'name'],
          [
            'State',
            ({ message, ready }) => (
              <State tone={ready ? 'ok' : message ? 'warn' : 'work'}>
                {ready ? 'Ready' : message || 'Being set up'}
              </State>
            ),
          ],
        ]}
        rows={rows}
      />
    </Section>
  )
}
