/** Runs the integration page's Python example against the real programs. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, it, onTestFinished } from 'vitest'
import { ROOT } from '../docs/markdown.ts'
import { poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { askerOf } from '../machines/life.ts'
import { exampleEnvironment } from './environment.ts'

it('the Python mirror example keeps its local copy current, including a deletion before a coordinator restart', async () => {
  await using cluster = await startEndToEnd()
  const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '4m'))
  const pool = await poolDirectory(cluster, 'pool')
  await ask(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await ask('volume create a --size 4MiB')

  const env = await exampleEnvironment(join(cluster.directory, 'config.yaml'))
  const python = spawn('/usr/bin/python3', ['docs/examples/mirror_volumes.py'], { cwd: ROOT, env })
  onTestFinished(() => void python.kill('SIGKILL'))

  const lines = createInterface(python.stdout)[Symbol.asyncIterator]()

  async function expectLine(wanted: string): Promise<void> {
    let line = await lines.next()
    while (!line.done && line.value !== wanted) line = await lines.next()
    expect(line.value, String(python.stderr.read())).toBe(wanted)
  }

  await expectLine('["/a"]')
  await ask('volume create b --size 4MiB')
  await expectLine('["/a", "/b"]')

  async function restartCoordinator(): Promise<void> {
    await cluster.coordinator.stop('SIGKILL')
    cluster.coordinator = cluster.startCoordinator()
    await expect.poll(() => ask('volume list'), { interval: 1_000 }).toBeDefined()
  }

  // The first restart ends the watch, and the second expires the version to resume from.
  python.kill('SIGSTOP')
  await restartCoordinator()
  await expect.poll(() => ask('volume delete a'), { interval: 1_000 }).toBeDefined()
  await restartCoordinator()
  python.kill('SIGCONT')
  await expectLine('["/b"]')
})
