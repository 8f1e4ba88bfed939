/** Builds a coordinator inside the test's process, on a store in memory and the test's clock. */
import { readFileSync } from 'node:fs'
import { type MemoryDisk, openMemoryStore } from '@keelson/coordinator/store'
import {
  DEFAULT_LIMITS,
  startTerms,
  type TermLimits,
  type Terms,
  type TermsOptions,
} from '../../coordinator/src/server/terms.ts'

export type { Terms }

/** Handlers parse the CA's certificate, but nothing signs with it. */
const CA_PEM = readFileSync(new URL('../e2e/foreign-ca.pem', import.meta.url), 'utf8')

/** The same options give the same run. */
export interface InProcessOptions
  extends Pick<TermsOptions, 'clock' | 'isScraped' | 'log' | 'rng'> {
  /** Outlives the coordinator, so that the next one takes over its state. */
  readonly disk: MemoryDisk
  /** Faults and delays of the store. */
  readonly store?: Parameters<typeof openMemoryStore>[1]
  readonly limits?: Partial<TermLimits>
  /** Whether the invariants are checked after each transaction; the default is yes. */
  readonly checksInvariants?: boolean
}

/** Starts the commit pipeline, the controllers and dispatch. Agents connect to the dispatcher. */
export function startInProcess(options: InProcessOptions): Promise<Terms> {
  const { checksInvariants = true, clock, disk, isScraped, limits, log, rng, store } = options
  return startTerms({
    clock,
    rng,
    log,
    isScraped,
    checked: checksInvariants,
    limits: { ...DEFAULT_LIMITS, ...limits },
    openStore: async () => ({ store: openMemoryStore(disk, store) }),
    createAuthority: async () => ({ certificatePem: CA_PEM, privateKeyPem: 'unused' }),
  })
}
