/** Runs BMC commands through the fencers, and records the results in the node's status. */
import { KeelsonError } from '@keelson/shared/errors'
import type { NodePower, NodePowerState } from '@keelson/shared/model'
import { type Admission, findNode, systemIdentity } from '../../kinds/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import type { BmcOutcome, Fencer, Fencers } from './fencers.ts'

/** The actor of automatic changes. */
export const ACTOR = 'controller/fencing'

const READ_TIMEOUT_MS = 20_000
const SWITCH_TIMEOUT_MS = 60_000

/** What power control works with. */
export interface PowerDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly fencers: Fencers
}

/** A BMC that has just answered with the right identity. */
export interface OpenBmc {
  /** Name of the fencer that reached it. */
  readonly fencer: string
  readonly state: NodePowerState
  /** Resolves once the BMC reports the new state; FAILED_PRECONDITION otherwise. */
  switchTo(state: 'On' | 'Off'): Promise<void>
}

/** Methods that contact a BMC throw FAILED_PRECONDITION for a node that never had a fencer. */
export interface Bmcs {
  /** Reads the BMC through every fencer. Concurrent calls share one check. */
  check(node: string): Promise<void>
  /**
   * Gives `work` exclusive use of a BMC, through the first fencer that reaches it.
   * FAILED_PRECONDITION if none does, and ABORTED if the BMC is in use.
   */
  use(node: string, work: (bmc: OpenBmc) => Promise<void>): Promise<void>
  isInUse(node: string): boolean
  record(node: string, power: Partial<NodePower> | undefined): Promise<void>
}

/** Access to all BMCs for one term. */
export function createBmcs({ admission, fencers, pipeline }: PowerDeps): Bmcs {
  const inUse = new Set<string>()
  const checks = new Map<string, Promise<void>>()

  /** Nodes whose running check may have read the state before a power change. */
  const overtaken = new Set<string>()

  async function record(node: string, power: Partial<NodePower> | undefined): Promise<void> {
    await pipeline.submit(admission.plain('RecordNodePower', ACTOR, { node, power }))
  }

  function run(fencer: Fencer, node: string, switchTo?: 'On' | 'Off'): Promise<BmcOutcome> {
    const read = { node, ...systemIdentity(pipeline.state, node), timeoutMs: READ_TIMEOUT_MS }
    return fencer.run(switchTo ? { ...read, switchTo, timeoutMs: SWITCH_TIMEOUT_MS } : read)
  }

  /** A fencer cannot report that its own node is off. */
  function candidates(node: string): readonly Fencer[] {
    const configured = fencers.of(node)
    if (!findNode(pipeline.state, node).status.power && configured.length === 0) {
      throw new KeelsonError('FAILED_PRECONDITION', `no fencer is configured for node "${node}"`, {
        details: ["add the node's BMC to keelson-fencer: see docs/how-to/operate/fencing.md"],
      })
    }

    return configured.filter(({ name }) => name !== node)
  }

  async function check(node: string): Promise<void> {
    overtaken.delete(node)
    const outcomes = await Promise.all(candidates(node).map((fencer) => run(fencer, node)))
    if (!overtaken.has(node)) await record(node, summarize(node, fencers.of(node), outcomes))
  }

  async function open(node: string): Promise<OpenBmc> {
    const outcomes: BmcOutcome[] = []
    const attempts = candidates(node).map(async (fencer) => {
      const outcome = await run(fencer, node)
      outcomes.push(outcome)
      if (outcome.error !== '') throw new Error(outcome.error)
      return fencer
    })

    const fencer = await Promise.any(attempts).catch(() => undefined)
    const power = summarize(node, fencers.of(node), outcomes)
    const { problem, ...reached } = power

    // The slower fencers have not answered yet, so a known problem stays until the next check.
    await record(node, fencer ? reached : power)
    if (!fencer) throw bmcError(`cannot use the BMC of node "${node}": ${problem}`)
    return {
      fencer: fencer.name,
      state: power.state,
      async switchTo(wanted) {
        const { error, state } = await run(fencer, node, wanted)
        overtaken.add(node)
        fencer.switchErrors.delete(node)

        if (state === wanted) {
          return record(node, { ...summarize(node, fencers.of(node), outcomes), state })
        }

        const cause = error || `the BMC still reports ${state}`
        fencer.switchErrors.set(node, `the last power change failed: ${cause}`)
        await record(node, { state: 'Unknown', problem: cause })
        throw bmcError(`cannot power ${wanted.toLowerCase()} node "${node}": ${cause}`)
      },
    }
  }

  return {
    record,
    isInUse: (node) => inUse.has(node),
    check(node) {
      const running = checks.get(node) ?? check(node).finally(() => checks.delete(node))
      checks.set(node, running)
      return running
    },
    async use(node, work) {
      if (inUse.has(node)) {
        throw new KeelsonError('ABORTED', `a power change of node "${node}" is in progress`, {
          details: [`wait for it, then check the result: keelson node power status ${node}`],
        })
      }

      inUse.add(node)

      try {
        await work(await open(node))
      } finally {
        inUse.delete(node)
      }
    },
  }
}

function summarize(
  node: string,
  configured: readonly Fencer[],
  outcomes: readonly BmcOutcome[],
): Partial<NodePower> & Pick<NodePower, 'state' | 'problem'> {
  const bmcs = configured.map((fencer) => fencer.bmcs.get(node)!)
  if (!bmcs[0]) return { state: 'Unknown', problem: 'no fencer is connected' }

  const errors = [
    ...outcomes.flatMap(({ error }) => error || []),
    ...configured.flatMap(({ switchErrors }) => switchErrors.get(node) ?? []),
  ].sort()

  return {
    state: outcomes.find(({ error }) => error === '')?.state ?? 'Unknown',
    bmcAddress: bmcs[0].address,
    fencers: [...new Set(configured.map(({ name }) => name))].sort(),
    automatic: bmcs.every(({ automatic }) => automatic),
    problem: outcomes.length > 0 ? errors.join('; ') : 'its only fencer runs on the node itself',
  }
}

function bmcError(message: string): KeelsonError {
  const details = ['check the BMC, and its entry in the configuration of keelson-fencer']
  return new KeelsonError('FAILED_PRECONDITION', message, { details })
}
