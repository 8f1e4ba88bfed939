import { VirtualMachine } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, type Outcome } from '../../testing/index.ts'

const disconnected = new KeelsonError('FAILED_PRECONDITION', 'the node is disconnected', {
  reason: 'node-disconnected',
})

let cluster: FakeCluster
beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

/** Each attempt fails with the next error. The guest answers when none is left. */
function relay(errors: KeelsonError[]): Promise<Outcome> {
  cluster.services = {
    machines: { getVirtualMachine: async () => ({ virtualMachine: VirtualMachine.create() }) },
    consoles: {
      async *openSsh() {
        if (errors.length > 0) throw errors.shift()

        yield { console: 'c1', output: Buffer.from('SSH-2.0') }
      },
    },
  }

  return cluster.run('vm ssh --stdio web')
}

it('"vm ssh --stdio" retries while the agent is disconnected or no coordinator is leader, and prints why it is waiting', async () => {
  const outcome = await relay([disconnected, new KeelsonError('UNAVAILABLE', 'no leader')])
  expect(outcome).toMatchObject({ code: 0, stdout: 'SSH-2.0' })
  expect(outcome.stderr).toMatch(/Waiting: the node is disconnected\n.*Waiting: .*no leader/)
})

it('"vm ssh --stdio" fails at once if the VM is stopped', async () => {
  const outcome = await relay([new KeelsonError('FAILED_PRECONDITION', 'the VM is Stopped')])
  expect(outcome).toMatchObject({ code: 6, stdout: '' })
})

it('"vm ssh --stdio" names the disconnected node as the cause when it times out', async () => {
  const timers = createFakeClock()
  const timeoutMs = 3_600_000
  let attempts = 0
  cluster.services = {
    machines: { getVirtualMachine: async () => ({ virtualMachine: VirtualMachine.create() }) },
    consoles: {
      openSsh() {
        if (++attempts === 2) void timers.advance(timeoutMs)
        throw disconnected
      },
    },
  }

  // The deadline passes during the second attempt, and the notice is never due.
  const clock: Clock = {
    ...systemClock,
    after: (ms, act) =>
      ms < 5_000
        ? systemClock.after(0, act)
        : timers.after(ms === timeoutMs ? 1 : 2 * timeoutMs, act),
  }

  const { stderr } = await cluster.run('vm ssh --stdio web --timeout 1h', { clock })
  expect(stderr).toMatch(/cannot reach VM "web" within .*: the node is disconnected/)
})
