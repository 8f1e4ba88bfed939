/**
 * Keeps this coordinator in the durable list of coordinators, and polls that list for their
 * addresses.
 */

import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import { readBootId } from '../api/index.ts'
import { RECORD_SCHEMAS } from '../state/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import type { StoreOpener } from './store-opener.ts'

const PERIOD_MS = 1_000

/** Start it once the port is open, so that a coordinator that fails to start leaves no record. */
export function startRegistration(
  { clock, log, options, rng, version }: CoordinatorDeps,
  register: NonNullable<StoreOpener['register']>,
  onAddresses: (addresses: readonly string[]) => void,
): ReconcileLoop {
  const { node } = options
  const own = {
    bootId: readBootId(),
    version,
    recordForm: RECORD_SCHEMAS.newest,
    ...(node !== '' && { node }),
  }

  return startReconcileLoop({
    name: 'registration',
    clock,
    rng,
    periodMs: PERIOD_MS,
    pass: async () => onAddresses((await register(own)).map(({ address }) => address)),
    // The election already warns when etcd is unreachable.
    onError: (err) => log.debug({ err }, 'cannot update the list of coordinators'),
  })
}
