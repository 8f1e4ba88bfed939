/** Spreads the volumes of a StatefulSet, so that one failure does not affect them all. */
import { createHash } from 'node:crypto'
import { AffinityTarget, RuleRelation, RuleStrength } from '@keelson/shared/api'
import { RACK_LABEL } from '@keelson/shared/model'

const SET = 'csi.keelson.io/set'
const LONGEST_LABEL = 63

/**
 * Label and rules for the volume of a claim. Claims of a StatefulSet are called after template, set
 * and a number; others have neither.
 */
export function statefulSetSpread(namespace: string, claim: string) {
  const [, set] = /^(.+)-\d+$/.exec(claim) ?? []
  if (set === undefined || namespace === '') return { labels: {}, rules: undefined }

  const name = `${namespace}.${set}`
  const value =
    name.length <= LONGEST_LABEL
      ? name
      : createHash('sha256').update(name).digest('hex').slice(0, 40)

  const rule = {
    target: AffinityTarget.AFFINITY_TARGET_VOLUME,
    labelSelector: `${SET}=${value}`,
    relation: RuleRelation.RULE_RELATION_APART,
    strength: RuleStrength.RULE_STRENGTH_PREFERRED,
  }

  return {
    labels: { [SET]: value },
    rules: { affinities: [{ ...rule, failureDomain: RACK_LABEL }, rule] },
  }
}
