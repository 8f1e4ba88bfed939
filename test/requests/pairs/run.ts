/** One run on a copy of the world: sends requests, steps the nodes, and checks each transaction. */
import { deepStrictEqual, ok } from 'node:assert'
import { KeelsonError } from '@keelson/shared/errors'
import type { Rng } from '@keelson/shared/runtime'
import type { TestCluster } from '../cluster.ts'
import { createDraw, type Draw } from '../draw.ts'
import { foreignView } from '../properties.ts'
import type { Request } from '../random-requests.ts'
import { createDeletionCheck, type DryRun } from './deletions.ts'
import { brokenRules } from './rules.ts'
import { createQuotaCheck } from './usage.ts'

/** Its methods throw as soon as a check has failed. */
export interface Run extends Pick<Draw, 'chance' | 'pick'> {
  readonly cluster: TestCluster
  /** What was requested, for the message of a failure. */
  readonly log: string[]
  newName(): string
  /** Sends the dry run and the request, by default as the administrator. Returns the refusal. */
  send(request: Request, caller?: string): Promise<KeelsonError | undefined>
  /** Lets some nodes report. If none has news, lets a second pass. */
  step(): Promise<void>
  /** Resumes the checks after a restart of the coordinator. */
  follow(): void
}

/** These delete nothing. */
const WITHOUT_DRY_RUN = [
  'ExportVolume',
  'VerifyBackup',
  'BrowseBackup',
  'RecordImportProgress',
  'CreateVolume',
  'CreateVirtualMachine',
]

const CHECKED_KINDS = ['volume', 'snapshot', 'virtualMachine', 'dataBackup', 'tenant']

/** Begins to check a cluster. */
export function createRun(cluster: TestCluster, rng: Rng): Run {
  const { chance, pick } = createDraw(rng, cluster.state, '')
  const log: string[] = []
  const violations = new Set<string>()
  const exceededQuotas = createQuotaCheck()
  const deletions = createDeletionCheck()
  let names = 0

  function checkState(): void {
    const { state } = cluster
    for (const line of [...exceededQuotas(state), ...brokenRules(state)]) violations.add(line)
  }

  function requireNoViolation(): void {
    const found = [...violations, ...deletions.unannounced(cluster.state), ...cluster.problems]
    ok(found.length === 0, found.join('\n'))
  }

  function follow(): void {
    cluster.term().pipeline.feed.subscribe(({ changes }) => {
      if (changes.some(({ kind }) => CHECKED_KINDS.includes(kind))) checkState()
    })
  }

  async function send(request: Request, caller = ''): Promise<KeelsonError | undefined> {
    const [method, fields] = request
    const line = log.push(`${caller || 'admin'}: ${method} ${JSON.stringify(fields)}`) - 1

    const { revision } = cluster.state
    const dryRun = WITHOUT_DRY_RUN.includes(method)
      ? {}
      : await attempt(cluster, [method, { ...fields, dryRun: true }], caller)

    deepStrictEqual(cluster.state.revision, revision, 'the dry run changed the state')

    // A user does not send a request whose dry run was refused.
    const result = dryRun instanceof KeelsonError ? dryRun : await attemptIsolated(request, caller)
    if (result instanceof KeelsonError) {
      log[line] += ` refused: ${result.message}`
      return result
    }

    deletions.allow(cluster.state, request, caller, dryRun as DryRun)
    await cluster.clock.settle()
    requireNoViolation()
    return undefined
  }

  async function attemptIsolated(request: Request, caller: string): Promise<object> {
    const before = caller && foreignView(cluster.state, caller)
    const result = await attempt(cluster, request, caller)
    if (before) deepStrictEqual(foreignView(cluster.state, caller), before)
    return result
  }

  async function step(): Promise<void> {
    await cluster.clock.advance(25)

    const busy = cluster.agents.filter((agent) => agent.hasNews())
    const reporting = busy.length > 0 ? busy.filter(() => chance(0.8)) : cluster.agents
    if (busy.length === 0) await cluster.clock.advance(1_000)

    for (const agent of reporting) await agent.report()

    await cluster.clock.settle()
    requireNoViolation()
  }

  follow()
  checkState()
  requireNoViolation()
  return { chance, cluster, follow, log, pick, send, step, newName: () => `new${++names}` }
}

/** Returns the response or the refusal. */
async function attempt(cluster: TestCluster, request: Request, caller: string): Promise<object> {
  try {
    const response = await cluster.submit(...request, caller)
    if (Symbol.asyncIterator in response) {
      // A download begins with its first read, and no node here ever sends data.
      const stream = (response as AsyncIterable<object>)[Symbol.asyncIterator]()
      await Promise.race([stream.next(), new Promise(setImmediate)])
    }

    return response
  } catch (error) {
    if (error instanceof KeelsonError && error.code !== 'INTERNAL') return error
    throw error
  }
}
