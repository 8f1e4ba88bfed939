/**
 * Finds stored resources that an earlier release accepted but current validation would refuse.
 * Loading a store never validates, so they stay in use and `cluster status` reports them.
 */

import { errorChain } from '@keelson/shared/errors'
import type { RecordKind, RecordTypes, StateView } from '../../state/index.ts'
import { RECORD_KINDS } from '../../state/index.ts'
import { checkIsolation, checkTenantInterfaces } from '../cluster/tenant/isolation.ts'
import { admitBridgeSpec } from '../networks/bridge/admit.ts'
import { admitNetworkSpec } from '../networks/network/admit.ts'
import {
  checkFloatingIps,
  checkRouterNetworks,
  storedRecords,
} from '../networks/network/dependents.ts'
import { checkMtu, checkSegment } from '../networks/network/physical.ts'
import { admitVmSpec } from '../vms/vm/admit.ts'
import { OWNED_KINDS } from './ownership.ts'

/** Throws the error that a request for this record would get today. */
type StoredRule<K extends RecordKind> = (state: StateView, record: RecordTypes[K]) => unknown

/** Beyond `resource.written.admit`, which applies to every tenant-owned kind that has it. */
const RULES: { readonly [K in RecordKind]?: readonly StoredRule<K>[] } = {
  network: [(_, { spec }) => admitNetworkSpec(spec), checkSegment, checkMtu],
  ovsBridge: [(_, { spec }) => admitBridgeSpec(spec)],
  router: [
    (state, router) => checkRouterNetworks(storedRecords(state), router),
    (state, router) => checkFloatingIps(storedRecords(state), router),
    (state, value) => checkIsolation(state, { kind: 'router', value }),
  ],
  virtualMachine: [
    (_, { meta, spec }) => admitVmSpec(meta.name, spec),
    (_, vm) => checkTenantInterfaces(vm),
    (state, value) => checkIsolation(state, { kind: 'virtualMachine', value }),
  ],
  volume: [(state, value) => checkIsolation(state, { kind: 'volume', value })],
}

/** Kinds of records that have rules. */
export const VALIDATED_KINDS: readonly RecordKind[] = RECORD_KINDS.filter(
  (kind) => kind in RULES || OWNED_KINDS.get(kind)?.resource.written,
).sort()

/** Why a stored record would be refused today; undefined if it is valid or does not exist. */
export function whyInvalid<K extends RecordKind>(
  state: StateView,
  kind: K,
  id: string,
): string | undefined {
  const record = state.table(kind).get(id)
  if (record === undefined) return undefined

  try {
    OWNED_KINDS.get(kind)?.resource.written?.admit(
      (record as object as { readonly spec: object }).spec,
    )
    for (const rule of RULES[kind] ?? []) rule(state, record)
    return undefined
  } catch (error) {
    return errorChain(error)
  }
}
