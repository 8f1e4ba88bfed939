import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { runParts } from './run-parts.ts'

afterEach(() => {
  vi.useRealTimers()
})

it('prints the latest output of a running suite every minute, until the suite ends', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-parts-'))
  const done = join(directory.path, 'done')
  const command = ['sh', '-c', 'echo halfway; until [ -e "$0" ]; do sleep 0.1; done', done]
  const lines: string[] = []

  function outputOfOneMinute(): string {
    lines.length = 0
    vi.advanceTimersByTime(60_000)
    return lines.join('\n')
  }

  const running = runParts([{ name: 'slow', topics: [], load: 1, command }], {
    print: (line) => lines.push(line),
  })

  try {
    await expect.poll(outputOfOneMinute).toMatch(/0 of 1 parts done; running:\n +slow .* halfway/)
  } finally {
    writeFileSync(done, '')
    await running
  }

  expect(outputOfOneMinute()).toBe('')
})
