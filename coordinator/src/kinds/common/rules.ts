/** Validates and normalizes placement rules, with helpers for field errors. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type AffinityRule,
  checkLabelKey,
  checkLabelValue,
  checkName,
  checkScopedName,
  type GroupRule,
  MAX_ITEMS,
  NO_RULES,
  type PlacementRules,
  parseSelector,
  type ReplicaRule,
  sameData,
  type Toleration,
} from '@keelson/shared/model'

/** INVALID_ARGUMENT about a field, by its path in the request. */
export function refuseField(path: string, problem: string): never {
  throw new KeelsonError('INVALID_ARGUMENT', `${path}: ${problem}`)
}

/** Runs a check, and prefixes its error with the field's path. */
export function withFieldPath<T>(path: string, check: () => T): T {
  try {
    return check()
  } catch (error) {
    const { message } = KeelsonError.from(error)
    return refuseField(path, message)
  }
}

/** INVALID_ARGUMENT if a list is longer than `most`. */
export function checkLength(path: string, list: readonly unknown[], most: number): void {
  if (list.length > most) refuseField(path, `${list.length} entries, at most ${most} are possible`)
}

/** INVALID_ARGUMENT if a text is there twice. */
export function checkUnique(path: string, texts: readonly string[]): void {
  const twice = texts.find((text, index) => texts.indexOf(text) !== index)
  if (twice !== undefined) refuseField(path, `"${twice}" is listed twice`)
}

/** Sorts the lists of names, so that equivalent rules are equal. Raises INVALID_ARGUMENT. */
export function admitPlacementRules(rules: PlacementRules, path: string): PlacementRules {
  withFieldPath(`${path}.node_selector`, () => parseSelector(rules.nodeSelector))
  checkLength(`${path}.tolerations`, rules.tolerations, MAX_ITEMS.PlacementRules.tolerations)
  checkLength(`${path}.affinities`, rules.affinities, MAX_ITEMS.PlacementRules.affinities)
  checkLength(`${path}.groups`, rules.groups, MAX_ITEMS.PlacementRules.groups)

  for (const [index, toleration] of rules.tolerations.entries()) {
    checkToleration(toleration, `${path}.tolerations[${index}]`)
  }

  for (const [index, group] of rules.groups.entries()) checkGroup(group, `${path}.groups[${index}]`)
  checkUnique(
    `${path}.groups`,
    rules.groups.map(({ name }) => name),
  )

  return {
    ...rules,
    nodes: names(rules.nodes, 'node', `${path}.nodes`),
    excludedNodes: names(rules.excludedNodes, 'node', `${path}.excluded_nodes`),
    affinities: rules.affinities.map((rule, index) =>
      admitAffinity(rule, `${path}.affinities[${index}]`),
    ),
  }
}

/** Whether rules leave everything open. */
export function isUnconstrained(rules: PlacementRules): boolean {
  return sameData({ ...NO_RULES, ...rules }, NO_RULES)
}

/** Rules about replicas; INVALID_ARGUMENT. */
export function admitReplicaRules(
  rules: readonly ReplicaRule[],
  path: string,
): readonly ReplicaRule[] {
  checkLength(path, rules, MAX_ITEMS.VolumeSpec.replicaRules)

  for (const [index, { failureDomain }] of rules.entries()) {
    withFieldPath(`${path}[${index}].failure_domain`, () => checkLabelKey(failureDomain))
  }

  return rules
}

function names(list: readonly string[], kind: string, path: string): readonly string[] {
  checkLength(path, list, MAX_ITEMS.PlacementRules.nodes)
  const check = kind === 'volume' || kind === 'VM' ? checkScopedName : checkName
  for (const [index, name] of list.entries()) {
    withFieldPath(`${path}[${index}]`, () => check(kind, name))
  }

  return [...new Set(list)].sort()
}

function checkToleration({ key, value }: Toleration, path: string): void {
  if (key !== '') {
    withFieldPath(`${path}.key`, () => checkLabelKey(key))
  } else if (value !== undefined) {
    refuseField(`${path}.value`, 'a toleration with a value needs a key')
  }

  if (value !== undefined) withFieldPath(`${path}.value`, () => checkLabelValue(key, value))
}

function admitAffinity(rule: AffinityRule, path: string): AffinityRule {
  const { failureDomain, labelSelector, target, weight } = rule
  withFieldPath(`${path}.label_selector`, () => parseSelector(labelSelector))

  if (target === 'Tenant' && labelSelector !== '') {
    refuseField(`${path}.label_selector`, 'tenants must be selected by name')
  }

  if (rule.names.length === 0 && labelSelector === '') {
    refuseField(path, 'names and label_selector are both empty')
  }

  if (failureDomain !== '') {
    withFieldPath(`${path}.failure_domain`, () => checkLabelKey(failureDomain))
  }

  if (!Number.isFinite(weight) || weight <= 0) {
    refuseField(`${path}.weight`, `${weight} must be greater than 0`)
  }

  return { ...rule, names: names(rule.names, KINDS[target], `${path}.names`) }
}

const KINDS = { Volume: 'volume', VirtualMachine: 'VM', Tenant: 'tenant' } as const

function checkGroup({ failureDomain, name }: GroupRule, path: string): void {
  withFieldPath(`${path}.name`, () => checkName('group', name))

  if (failureDomain !== '') {
    withFieldPath(`${path}.failure_domain`, () => checkLabelKey(failureDomain))
  }
}
