/** Tests a VM's lifecycle through the CLI, for any engine. */
import assert from 'node:assert/strict'
import type { Ran } from '../e2e/cluster.ts'
import { until } from '../programs/index.ts'

// biome-ignore lint/suspicious/noExplicitAny: whatever JSON the command printed.
type Json = any

/** Runs a line of `keelson` that must succeed; resolves to its JSON. */
export type Ask = (line: string) => Promise<Json>

/** The same by a function that takes the words. */
export function askerOf(keelson: (...args: string[]) => Promise<Ran>): Ask {
  return async (line) => {
    const ran = await keelson(...line.split(' '), '-o', 'json')
    if (ran.code !== 0) throw new Error(`exit code ${ran.code} of: keelson ${line}\n${ran.stderr}`)
    return ran.stdout === '' ? undefined : ran.json()
  }
}

/** Waits until a machine is in a phase, such as "RUNNING", and `isMeant`; returns its status. */
export function untilPhase(
  ask: Ask,
  name: string,
  phase: string,
  isMeant: (status: Json) => boolean = () => true,
): Promise<Json> {
  const look = async () => {
    const { status } = (await ask(`vm show ${name}`)).virtualMachine
    if (status.phase === `VIRTUAL_MACHINE_PHASE_${phase}` && isMeant(status)) return status

    // Each look is a process.
    return new Promise((resolve) => setTimeout(resolve, 1_000))
  }

  return until(`machine ${name} to be ${phase}`, look)
}

/**
 * Restarts, moves, stops, starts and deletes a machine that was created. `whenRunning` is called
 * with its host each time that it is said to run.
 */
export async function liveItsLife(
  ask: Ask,
  name: string,
  whenRunning: (node: string) => Promise<unknown>,
): Promise<void> {
  const running = async () => {
    const status = await untilPhase(ask, name, 'RUNNING')
    assert.equal(status.engine.node, status.node)
    await whenRunning(status.node)
    return status
  }

  const first = await running()

  await ask(`vm restart ${name} --timeout 4m`)

  const restarted = await running()
  assert.equal(restarted.node, first.node)
  assert.ok(restarted.startedAt > first.startedAt, 'another guest runs after a restart')

  await ask(`vm migrate ${name}`)

  const moved = await running()
  assert.notEqual(moved.node, first.node)
  assert.equal(moved.startedAt, restarted.startedAt, 'the same guest runs after a move')

  await ask(`vm stop ${name}`)

  const stopped = await untilPhase(ask, name, 'STOPPED')
  assert.deepEqual([stopped.node ?? '', stopped.reserved], ['', undefined])
  await assert.rejects(ask(`vm restart ${name}`), /is halted/)

  await ask(`vm start ${name}`)
  assert.equal((await running()).node, moved.node)

  await ask(`vm delete ${name} --timeout 4m`)
  await assert.rejects(ask(`vm show ${name}`), /NOT_FOUND/)
}
