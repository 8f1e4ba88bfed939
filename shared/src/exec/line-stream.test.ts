import { describe, expect, it } from 'vitest'
import { followLines } from './line-stream.ts'

describe('a tool that is listened to', () => {
  it('hands over its lines, and says how it ended', async () => {
    const lines: string[] = []
    const script = 'echo one; echo two; echo broken >&2; exit 3'
    const stream = await followLines({ file: 'sh', args: ['-c', script] }, (line) =>
      lines.push(line),
    )

    expect(await stream.ended).toMatchObject({ message: 'sh ended with 3', details: ['broken'] })
    expect(lines).toEqual(['one', 'two'])
  })
  it('ends when told', async () => {
    let stop = () => {}
    const heard = new Promise<void>((resolve) => {
      stop = resolve
    })

    const stream = await followLines({ file: 'sh', args: ['-c', 'echo on; exec sleep 60'] }, stop)
    await heard
    stream.stop()
    expect((await stream.ended).message).toBe('sh was ended by SIGTERM')
  })
  it('must be installed', async () => {
    await expect(followLines({ file: 'no-such-tool', args: [] }, () => {})).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
    })
  })
})
