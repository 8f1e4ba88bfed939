/** Converts between the spec of a Tenant object and the coordinator's tenant spec. */
import {
  type DeepPartial,
  enumLabel,
  IsolationLevel,
  isolationLevelFromJSON,
  isolationLevelToJSON,
  type TenantSpec,
} from '@keelson/shared/api'
import { type Amounts, parseTenantQuotas, toTenantQuotas } from './amounts.ts'

const PREFIX = 'ISOLATION_LEVEL_'
const INHERITED = 'Inherited'

/** Words for what a tenant shares with others, the least strict first. */
export const ISOLATION_LEVELS = [INHERITED, 'None', 'Network', 'Host', 'Storage']

/** The fields that the coordinator enforces. */
export interface EnforcedTenantSpec {
  readonly allowedStorageClasses?: readonly string[]
  readonly isolationLevel?: string
  readonly maxPriority?: number
  readonly nodeSelector?: string
  readonly resourceQuotas?: Amounts
}

/** Fields that the object omits keep their values. Raises INVALID_ARGUMENT. */
export function toCoordinatorSpec(spec: EnforcedTenantSpec): DeepPartial<TenantSpec> {
  const { allowedStorageClasses, isolationLevel, nodeSelector, resourceQuotas = {} } = spec
  return {
    quota: parseTenantQuotas(resourceQuotas),
    ...(allowedStorageClasses && { allowedStorageClasses: [...allowedStorageClasses] }),
    ...(isolationLevel !== undefined && { isolationLevel: levelOf(isolationLevel) }),
    ...(spec.maxPriority !== undefined && { maxPriority: spec.maxPriority }),
    ...(nodeSelector !== undefined && { nodeSelector }),
  }
}

function levelOf(text: string): IsolationLevel {
  if (text === INHERITED) return IsolationLevel.ISOLATION_LEVEL_UNSPECIFIED
  return isolationLevelFromJSON(`${PREFIX}${text.toUpperCase()}`)
}

/** The coordinator's spec as a Tenant object states it. */
export function toObjectSpec(spec: TenantSpec): EnforcedTenantSpec {
  const { allowedStorageClasses, isolationLevel, nodeSelector, quota } = spec
  return {
    allowedStorageClasses,
    nodeSelector,
    resourceQuotas: toTenantQuotas(quota!),
    isolationLevel: enumLabel(isolationLevelToJSON(isolationLevel), PREFIX) || INHERITED,
    ...(spec.maxPriority !== undefined && { maxPriority: spec.maxPriority }),
  }
}
