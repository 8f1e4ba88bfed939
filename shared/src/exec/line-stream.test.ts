import { describe, expect, it } from 'vitest'
import { followLines } from './line-stream.ts'

describe('streaming the output of a command', () => {
  it('delivers each line, and reports how the command exited', async () => {
    const lines: string[] = []
    const script = 'echo one; echo two; echo broken >&2; exit 3'
    const stream = await followLines({ file: 'sh', args: ['-c', script] }, (line) =>
      lines.push(line),
    )

    expect(await stream.ended).toMatchObject({ message: 'sh ended with 3', details: ['broken'] })
    expect(lines).toEqual(['one', 'two'])
  })
  it('ends when the caller stops it', async () => {
    let stop = () => {}
    const heard = new Promise<void>((resolve) => {
      stop = resolve
    })

    const stream = await followLines({ file: 'sh', args: ['-c', 'echo on; exec sleep 60'] }, stop)
    await heard
    stream.stop()
    expect((await stream.ended).message).toBe('sh was ended by SIGTERM')
  })
  it('fails if the command is not installed', async () => {
    await expect(followLines({ file: 'no-such-tool', args: [] }, () => {})).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
    })
  })
})
