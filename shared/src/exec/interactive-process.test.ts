import { expect, it, onTestFinished } from 'vitest'
import { startInteractiveProcess } from './interactive-process.ts'

async function openShell() {
  const shell = await startInteractiveProcess({ file: 'sh', args: [] })
  onTestFinished(shell.end)
  const ask = (line: string, more: object = {}) =>
    shell.ask({
      text: `${line}; printf .; printf . >&2\n`,
      isWhole: ({ stderr, stdout }) => stdout.endsWith('.') && stderr.endsWith('.'),
      timeoutMs: 60_000,
      ...more,
    })

  return { ask, shell }
}

it('an interactive process returns a separate response for each request', async () => {
  const { ask, shell } = await openShell()
  expect(await ask('a=1; echo one; echo two >&2')).toEqual({ stdout: 'one\n.', stderr: 'two\n.' })
  expect(await ask('echo $a')).toEqual({ stdout: '1\n.', stderr: '.' })
  expect(shell.isSound()).toBe(true)
})

it('an interactive process becomes unusable once it exits, or once a request times out or is aborted', async () => {
  const stop = new AbortController()
  for (const [line, more, expected] of [
    ['echo gone >&2; exit 3', {}, { message: 'sh ended with 3', details: ['gone'] }],
    ['read never', { timeoutMs: 1 }, { code: 'DEADLINE_EXCEEDED' }],
    ['read never', { signal: stop.signal }, { message: 'enough' }],
  ] as const) {
    const { ask, shell } = await openShell()
    const asked = ask(line, more)
    if ('signal' in more) stop.abort(new Error('enough'))

    await expect(asked).rejects.toMatchObject(expected)
    expect(shell.isSound()).toBe(false)
  }
})

it('an interactive process becomes unusable if it writes to stderr between requests', async () => {
  const { shell } = await openShell()
  const text = 'trap "echo lost >&2" USR1; echo $$; while :; do sleep 0.05; done\n'
  const isWhole = ({ stdout }: { stdout: string }) => stdout.endsWith('\n')
  const { stdout: pid } = await shell.ask({ text, isWhole, timeoutMs: 60_000 })
  process.kill(Number(pid), 'SIGUSR1')
  await expect.poll(shell.isSound).toBe(false)
})
