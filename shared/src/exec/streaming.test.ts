import { expect, it } from 'vitest'
import { type StreamCommand, streamLines } from './streaming.ts'

async function shell(script: string, options?: Partial<StreamCommand>): Promise<string[]> {
  const lines: string[] = []
  for await (const line of streamLines({ file: 'sh', args: ['-c', script], ...options })) {
    lines.push(line)
  }

  return lines
}

it('an output line that is split across chunks is delivered as one line', async () => {
  const long = 'x'.repeat(200_000)
  expect(await shell('cat', { input: [Buffer.from(`${long}\nend`)] })).toEqual([long, 'end'])
})

it('a streaming command that fails after writing its output throws an error with its stderr', async () => {
  await expect(shell('echo a; echo why >&2; exit 3')).rejects.toMatchObject({ details: ['why'] })
})

it('a streaming command fails if it exits without reading all its input', async () => {
  await expect(shell('true', { input: [Buffer.alloc(2 ** 24)] })).rejects.toThrow(
    'before the end of its input',
  )
})

it('a streaming command is stopped if it makes no progress', async () => {
  await expect(shell('exec sleep 900', { stallMs: 10 })).rejects.toThrow('made no progress')
})
