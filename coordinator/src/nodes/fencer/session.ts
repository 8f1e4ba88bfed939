/** Keeps a stream open to the leader, and runs the commands that arrive on it. */
import { ClusterServiceService, FencerServiceService } from '@keelson/shared/api'
import { bmcCommandCodec, bmcResultCodec, required } from '@keelson/shared/codec'
import { errorChain } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { type Channel, callUnary, openSession } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import type { BmcCommand, BmcResult } from '@keelson/shared/model'
import { sleep, systemClock } from '@keelson/shared/runtime'
import { runBmcCommand } from './command.ts'
import type { Bmc } from './config.ts'

const RECONNECT_MS = 1_000
const DISCOVERY_MS = 5_000
const REPEAT_WARNING_MS = 60_000

/** What a running fencer consists of. */
export interface FencerDeps {
  readonly name: string
  readonly bmcs: readonly Bmc[]
  readonly channel: Channel
  readonly runner: CommandRunner
  readonly log: Logger
}

/** Reconnects after any error, until `stop` is aborted. */
export async function runFencer(deps: FencerDeps, stop: AbortSignal): Promise<void> {
  let warned = { problem: '', at: 0 }
  while (!stop.aborted) {
    const ended = new AbortController()
    try {
      await serve(deps, AbortSignal.any([stop, ended.signal]))
    } catch (error) {
      const problem = errorChain(error)
      const isNew = problem !== warned.problem || Date.now() - warned.at > REPEAT_WARNING_MS
      if (isNew && !stop.aborted) {
        deps.log.warn({ problem }, 'not connected to a coordinator')
        warned = { problem, at: Date.now() }
      }
    } finally {
      // The next leader may decide differently, so no command outlives its stream.
      ended.abort()
    }

    await sleep(systemClock, RECONNECT_MS, stop).catch(() => undefined)
  }
}

async function serve(deps: FencerDeps, signal: AbortSignal): Promise<void> {
  const session = await openSession(deps.channel, FencerServiceService.serveBmcs, { signal })
  void discoverCoordinators(deps.channel, signal)
  const bmcs = deps.bmcs.map(({ address, automatic, delaySeconds, node }) => ({
    node,
    address,
    automatic,
    delaySeconds,
  }))

  // A send fails only when the stream has ended, and the loop below throws the reason.
  await session.send({ hello: { name: deps.name, bmcs } }).catch(() => undefined)

  for await (const { command } of session) {
    void execute(deps, required(bmcCommandCodec).read(command, 'command'), signal).then((result) =>
      session.send({ result: bmcResultCodec.write(result) }).catch(() => undefined),
    )
  }
}

/** The channel learns the coordinators' addresses from the response to any unary call. */
async function discoverCoordinators(channel: Channel, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await callUnary(channel, ClusterServiceService.getIdentity, {}, { signal }).catch(
      () => undefined,
    )
    await sleep(systemClock, DISCOVERY_MS, signal).catch(() => undefined)
  }
}

async function execute(
  { bmcs, log, runner }: FencerDeps,
  command: BmcCommand,
  signal: AbortSignal,
): Promise<BmcResult> {
  const { id, node, switchTo } = command
  const bmc = bmcs.find((one) => one.node === node)
  if (!bmc) return { id, state: 'Unknown', error: `no BMC is configured for ${node}` }
  if (switchTo) log.info({ node, switchTo, bmc: bmc.address }, 'switching the power')

  const result = await runBmcCommand(bmc, command, runner, signal)
  if (result.error !== '') log.warn({ node, problem: result.error }, 'BMC command failed')
  else if (switchTo) log.info({ node, state: result.state }, 'read the power state back')
  return result
}
