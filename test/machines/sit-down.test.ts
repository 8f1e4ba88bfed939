/** Console access to a running guest, from a terminal and from a pipe. */
import { spawn } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  descriptor,
  packOva,
  streamOptimizedVmdk,
} from '../../cli/src/commands/vm/import/fixture.ts'
import { type GuestCluster, startGuestCluster } from './host.ts'

const KEELSON = fileURLToPath(new URL('../../keelson', import.meta.url))

let cluster: GuestCluster

beforeAll(async () => {
  cluster = await startGuestCluster()
  await cluster.boot('web')
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

/** A command in a terminal of its own. */
function sitDown(command: string) {
  const env = { ...process.env, KEELSON_CONFIG: join(cluster.directory, 'config.yaml') }
  const line = `${KEELSON} ${command}; echo "ended with $?"; stty -a | grep -o '.icanon'`
  const child = spawn('script', ['--quiet', '--command', line, '/dev/null'], { env })
  let shown = ''
  child.stdout.setEncoding('utf8').on('data', (text) => (shown += text))
  return { shown: () => shown, type: (keys: string) => void child.stdin.write(keys) }
}

it('attaches a terminal to the serial console, and restores its mode on detach', async () => {
  const { shown, type } = sitDown('vm console web')
  await expect.poll(shown).toContain('Connected to web; press Ctrl-] to detach.')

  // The guest ignores input while it is still booting.
  const answer = () => {
    type('\r')
    return shown()
  }

  await expect.poll(answer, { interval: 1_000 }).toContain('/ #')
  type('echo $((6 * 7))\r')
  await expect.poll(shown).toMatch(/^42\r$/m)
  type('\x1d')
  await expect.poll(shown).toMatch(/ended with 0\r\n icanon/)
})

it('a second "vm console" takes the console over from the first, even if its input is a pipe', async () => {
  const { shown } = sitDown('vm console web')
  await expect.poll(shown).toContain('Connected')

  const child = spawn(KEELSON, ['vm', 'console', 'web'], {
    env: { ...process.env, KEELSON_CONFIG: join(cluster.directory, 'config.yaml') },
  })

  // No program: on a busy machine its start would be the silence that ends the command.
  child.stdin.end('echo $((6 * 9))\n')
  expect(String(await buffer(child.stdout))).toMatch(/^54\r$/m)
  expect(child.exitCode ?? 0).toBe(0)
  await expect.poll(shown).toMatch(/another client has taken over .*ended with 6\r\n icanon/s)
})

it('"vm vnc" serves the display on a private socket, and starting a second "vm vnc" does not disconnect the viewer', async () => {
  const path = join(cluster.directory, 'web.vnc')
  const { shown, type } = sitDown(`vm vnc web --socket ${path}`)
  await expect.poll(shown).toContain(`is available at ${path}`)
  expect(statSync(path).mode & 0o777).toBe(0o600)

  const viewer = connect(path)
  let received = ''
  viewer.setEncoding('latin1').on('data', (text) => (received += text))
  await expect.poll(() => received).toBe('RFB 003.008\n')

  const second = sitDown(`vm vnc web --socket ${path}2`)
  await expect.poll(second.shown).toContain('Connect a VNC viewer')
  second.type('\x03')
  await expect.poll(() => existsSync(`${path}2`)).toBe(false)

  // The version, the security type "None" and a shared session. The reply names the desktop.
  viewer.write('RFB 003.008\n\x01\x01')
  await expect.poll(() => received).toContain('QEMU')
  viewer.destroy()
  await expect.poll(shown).toContain('The viewer has disconnected.')
  type('\x03')
  await expect.poll(() => existsSync(path)).toBe(false)
})

it('takes a screenshot, and ends the console session when the VM stops', async () => {
  const file = join(cluster.directory, 'web.png')
  const taken = await cluster.keelson(
    'vm',
    'screenshot',
    'web',
    '--output-file',
    file,
    '-o',
    'json',
  )

  expect(taken.stderr).toBe('')
  expect(Number(taken.json().sizeBytes)).toBeGreaterThan(1_000)

  const { shown } = sitDown('vm console web')
  await expect.poll(shown).toContain('Connected')
  expect((await cluster.keelson('vm', 'stop', 'web')).code).toBe(0)
  await expect.poll(shown).toMatch(/VM web has stopped\..*ended with 0/s)

  // The serial port closes before the node has reported the VM as stopped.
  const refusal = async () => (await cluster.keelson('vm', 'screenshot', 'web')).stderr
  await expect.poll(refusal).toContain('the console is available only while it is running')
})

it('refuses a repeated "image create" from the same file, and deletes the stored file with the image', async () => {
  const files = () => readdir(join(cluster.directory, 'coordinator/images'))
  const [sum] = await files()
  const from = ['--from', join(cluster.directory, 'coordinator/images', sum!)]
  const create = (...more: string[]) => cluster.keelson('image', 'create', 'guest', ...more)
  expect((await create(...from, '--sha256', sum!.toUpperCase())).stderr).toMatch('already exists')
  expect((await create(...from, '--sha256', '0'.repeat(64))).stderr).toMatch('checksum mismatch')
  expect((await create('--from', 'none.qcow2')).stderr).toMatch('nor a file that can be read')
  expect(await cluster.keelson('image', 'delete', 'guest')).toMatchObject({ code: 0 })
  expect(await files()).toEqual([])
})

it('boots an OVA with a stream-optimized VMDK from a SATA disk', async () => {
  const files = { 'vm.ovf': descriptor(32), 'disk.vmdk': streamOptimizedVmdk(cluster.image) }
  const ova = packOva(join(cluster.directory, 'erp.ova'), files)
  const flags = ['--from', ova, '--disk-bus', 'sata', '--start']
  const { code, stderr } = await cluster.keelson('vm', 'import', 'erp', ...flags)
  expect(code, stderr).toBe(0)

  const { shown, type } = sitDown('vm console erp')
  await expect.poll(shown).toContain('Connected')

  const answer = () => {
    type('echo "booted with $(nproc) CPU"\r')
    return shown()
  }

  await expect.poll(answer, { interval: 1_000 }).toContain('booted with 1 CPU')
  type('\x1d')
  await expect.poll(shown).toContain('ended with 0')
})
