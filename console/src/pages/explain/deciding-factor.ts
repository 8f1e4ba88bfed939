/** Says why the chosen node of a placement came before the next best. */
import type { NodeVerdict, ScorePart } from '@keelson/shared/model'

const ADVANTAGES: Readonly<Record<string, string>> = {
  headroom: 'it has more free capacity afterward',
  scarcity: 'less of its scarce resources is used',
  holes: 'more space for large VMs stays unfragmented',
  rare: 'rare devices stay free',
  pools: 'nodes with rare pools keep their capacity',
  reserve: 'its failover node has to reserve less',
  standby: 'its failover node fits better',
  space: 'its pool has more free space afterward',
  bind: 'less memory is left without storage',
  preference: 'it satisfies more soft rules',
  locality: 'it has the replicas',
  spread: 'the replicas are in more failure domains',
}

const weighted = (part?: ScorePart): number => (part ? part.value * part.weight : 0)

/** A sentence about the score component with the greatest lead. */
export function decidingFactor(chosen: NodeVerdict, all: readonly NodeVerdict[]): string {
  const [next] = all
    .filter((other) => !other.chosen && other.rejectedBy === '')
    .toSorted((a, b) => b.totalScore - a.totalScore)
  if (!next) return 'No other node is eligible.'
  if (next.totalScore > chosen.totalScore) return `${next.node} would score higher now.`

  const leadIn = (part: ScorePart): number =>
    weighted(part) - weighted(next.scores.find(({ name }) => name === part.name))

  const [best] = chosen.scores.toSorted((a, b) => leadIn(b) - leadIn(a))
  if (!best || leadIn(best) <= 0) return `${next.node} has the same score.`

  return `Ahead of ${next.node} mainly because ${ADVANTAGES[best.name] ?? `of ${best.name}`}.`
}
