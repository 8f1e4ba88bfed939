/** Runs the etcd command of the coordinator pods on loopback addresses, and wipes members. */
import { execFile } from 'node:child_process'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { type Program, start, temporaryDirectory } from '../../programs/index.ts'
import { installTools } from '../../suites/packages.ts'

const run = promisify(execFile)
const MAKE_CERTIFICATE = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
  -subj /CN=etcd -addext subjectAltName=IP:127.0.0.1,IP:127.0.0.10,IP:127.0.0.11,IP:127.0.0.12 \\
  -keyout tls.key -out tls.crt && cp tls.crt ca.crt`

it('replaces an etcd member whose data was wiped, but not two such members at once', async () => {
  installTools(['test/e2e', 'test/lab/scenarios/talos-etcd'])
  await using stack = new AsyncDisposableStack()
  const { path: cwd } = stack.use(await temporaryDirectory())
  await run('sh', ['-c', MAKE_CERTIFICATE], { cwd })

  const ports = [await freePort(), await freePort(), await freePort()]
  const manifest = parse(await readFile('deploy/kubernetes/coordinator/statefulset.yaml', 'utf8'))
  const [program, ...flags]: string[] = manifest.spec.template.spec.containers[0].command
  const members: Program[] = []

  function ensureRunning(index: number): void {
    if (members[index]?.running) return

    const local = flags.map((flag) =>
      flag
        .replace('$(POD_NAME)', `keelson-coordinator-${index}`)
        .replaceAll(/keelson-coordinator-(\d)\.[\w.-]+/g, '127.0.0.1$1')
        .replace('0.0.0.0', `127.0.0.1${index}`)
        .replaceAll(/:(23\d\d)/g, (_, port) => `:${ports[port - 2379]}`)
        .replace('/var/lib/keelson/etcd', join(cwd, `data-${index}`))
        .replace('/etc/keelson/etcd', cwd),
    )

    members[index] = stack.adopt(start(`deploy/image/${program}`, local), (member) =>
      member.stop('SIGKILL'),
    )
  }

  /** Restarts the member first if it has exited, as the kubelet does. */
  async function etcdctl(index: number, line: string): Promise<string> {
    ensureRunning(index)
    const access = `--endpoints=https://127.0.0.1${index}:${ports[0]} --cacert=ca.crt --cert=tls.crt --key=tls.key`
    return (await run('etcdctl', `${access} ${line}`.split(' '), { cwd })).stdout
  }

  async function wipe(index: number): Promise<void> {
    await members[index]!.stop('SIGKILL')
    await rm(join(cwd, `data-${index}`), { recursive: true })
  }

  ensureRunning(0)
  await expect.poll(() => etcdctl(1, 'put key value')).toBe('OK\n')

  // The third pod starts late.
  await expect.poll(() => etcdctl(2, 'get key')).toContain('value')

  const before = await etcdctl(0, 'member list')

  await wipe(1)
  await expect.poll(() => etcdctl(1, 'get key')).toContain('value')

  const after = await etcdctl(1, 'member list')
  expect(after).not.toBe(before)
  expect(after.match(/, started,/g)).toHaveLength(3)

  await Promise.all([wipe(0), wipe(2)])
  ensureRunning(0)
  ensureRunning(2)
  await expect.poll(() => members.map(({ running }) => running)).toEqual([false, true, false])
  expect(await etcdctl(1, 'member list')).toBe(after)
})
