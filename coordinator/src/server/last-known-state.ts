/** Lets a standby coordinator serve its last known state, read-only, to callers that request it. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import { RECORD_SCHEMAS, type StateView } from '../state/index.ts'
import { createAdmission, createFeed } from '../store/commit/index.ts'
import type { SharedStore } from '../store/index.ts'
import { createRecentMetrics } from '../telemetry/metrics-history/index.ts'

/** Returns the last known state as a term; undefined on the leader, or if nothing is known. */
export type LastKnownTerm = () => Term | undefined

/** For a coordinator with a shared store. */
export function createLastKnownTerm(
  shared: Pick<SharedStore<StateView>, 'recall' | 'status'>,
  parts: { readonly clock: Clock; readonly rng: Rng },
): LastKnownTerm {
  return () => {
    const state = shared.recall()
    return state && recalledTerm(state, shared.status, parts)
  }
}

function recalledTerm(
  state: StateView,
  status: SharedStore['status'],
  { clock, rng }: { readonly clock: Clock; readonly rng: Rng },
): Term {
  const feed = createFeed(state.revision, 0)
  feed.end(noLeader())

  const refuse = (): never => {
    throw noLeader()
  }

  const refuseLater = async () => refuse()
  return {
    clock,
    isRecalled: true,
    admission: createAdmission({ clock, rng }),
    servingSince: 0,
    pipeline: {
      state,
      feed,
      forms: RECORD_SCHEMAS,
      submit: refuseLater,
      settled: async () => undefined,
      stop: async () => undefined,
    },
    store: {
      revision: state.revision,
      status,
      commit: refuseLater,
      get: refuseLater,
      range: refuse,
      close: async () => undefined,
    },
    dispatcher: {
      accept: refuse,
      presence: () => undefined,
      faults: () => [],
      ledgerReports: () => new Map(),
      readings: createRecentMetrics(),
      holdersOf: async () => undefined,
      openConsole: () => undefined,
      hasDisplays: () => false,
      captureScreen: refuseLater,
      usePoolKey: refuseLater,
      foreignData: refuseLater,
      setGuestPassword: refuseLater,
      expel: refuse,
      stop: () => undefined,
    },
    layers: { accept: refuse, ask: refuseLater, stop: () => undefined },
    power: {
      accept: refuse,
      check: refuseLater,
      change: refuseLater,
      connectedFencers: refuse,
      status: refuse,
      stop: async () => undefined,
    },
    controllers: { status: () => [], resyncs: () => [], stop: async () => undefined },
  }
}

function noLeader(): KeelsonError {
  return new KeelsonError('UNAVAILABLE', 'this coordinator is a standby and is read-only')
}
