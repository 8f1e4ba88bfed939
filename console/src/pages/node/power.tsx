/** The node's power state, and whether it can be fenced. */
import type { Node } from '@keelson/shared/model'
import { CopyCommand, Facts, Section, State } from '../../components/index.ts'

/** Shows nothing for a node without a fencer. */
export function Power({ of: { meta, status } }: { readonly of: Node }) {
  const { confirmedOff, power } = status
  if (!power) return null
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
  const verb = power.state === 'Off' ? 'on' : 'status'
  return (
    <div class="grid">
      <Section
        title="Power and fencing"
        aside={<State tone={tone}>Power {power.state.toLowerCase()}</State>}
      >
        <Facts of={facts.filter(([, text]) => text !== '')} />
        <CopyCommand command={`keelson node power ${verb} ${meta.name}`} look="small" />
      </Section>
    </div>
  )
}
