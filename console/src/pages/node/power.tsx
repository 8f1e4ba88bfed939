/** The node's power state and power actions, and whether it can be fenced. */
import type { Node } from '@keelson/shared/model'
import { ActionButtons } from '../../actions/index.ts'
import { Facts, Section, State } from '../../components/index.ts'
import { NODE_POWER_ACTIONS } from './power-actions.ts'

export function Power({ of: node }: { readonly of: Node }) {
  const { confirmedOff, power } = node.status
  if (!power) {
    return (
      <div class="grid">
        <Section title="Power and fencing">
          <p class="dim">Power control needs a fencer that is configured with this node's BMC.</p>
        </Section>
      </div>
    )
  }

  const mode = power.automatic ? 'Automatic' : 'Manual'
  const facts: readonly (readonly [string, string])[] = [
    ['BMC', power.bmcAddress],
    ['BMC check', power.problem || 'Passed'],
    ['Fencing', power.state === 'Unknown' ? 'Unavailable' : mode],
    ['Fencers', power.fencers.join(', ')],
    ['Not fenced', power.notFencedReason],
    ['Fenced', confirmedOff?.reason ?? ''],
  ]

  const tone = power.state === 'On' && power.problem === '' ? 'ok' : 'warn'
  return (
    <div class="grid">
      <Section
        title="Power and fencing"
        aside={<State tone={tone}>Power {power.state.toLowerCase()}</State>}
      >
        <Facts of={facts.filter(([, text]) => text !== '')} />
        <div class="after">
          <ActionButtons actions={NODE_POWER_ACTIONS} rows={[node]} noun="node" />
        </div>
      </Section>
    </div>
  )
}
