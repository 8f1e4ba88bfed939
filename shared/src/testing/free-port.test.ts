import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'

it('the free-port search gives different ports to processes that start searching at the same port', async () => {
  const module = JSON.stringify(fileURLToPath(new URL('./free-port.ts', import.meta.url)))
  const script = `Object.defineProperty(process, 'pid', { value: 7 })
    process.stdout.write(String(await (await import(${module})).freePort()))
    process.stdin.resume()`

  const ask = async () => {
    const child = spawn(process.execPath, ['--input-type=module', '-e', script])
    onTestFinished(() => void child.kill())
    return Number(await once(child.stdout, 'data'))
  }

  const first = await ask()
  expect(await ask()).not.toBe(first)
})
