/**
 * Two servers that keep the copies of each other get a new kernel, as it were, while both serve.
 */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { startLabCluster } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'

/** Two hosts join and reboot: on a busy machine that is more than other scenarios take. */
const TIMEOUT = { timeout: 1_200_000 }

it('a replicated volume is healthy again after a rolling reboot', TIMEOUT, async () => {
  await using lab = await startLab({ name: 'reboot', hosts: 2, image: 'server', openPorts: [22] })
  await using cluster = await startLabCluster(lab, { joining: false })
  const key = join(lab.directory, 'key')
  await promisify(execFile)('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])

  const loginOf = async (host: LabHost) => {
    const shown = await host.ok('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')
    return ['--identity-file', key, '--host-key', shown.split(' ')[1] ?? '']
  }

  for (const host of lab.hosts) {
    await host.write('/root/.ssh/authorized_keys', await readFile(`${key}.pub`))
    const url = `ssh://root@127.0.0.1:${host.portTo(22)}`
    const where = ['--name', host.name, '--coordinator', cluster.address]
    await cluster.ask('node', 'add', '--agent-only', url, ...where, ...(await loginOf(host)))

    // Only the second network of a lab leads from host to host.
    await host.ok(`
      sed -i 's/^OPTIONS=.*/& --replication-address ${host.address}/' /etc/keelson/agent.env
      systemctl restart keelson-agent`)
    await cluster.ask(
      'pool',
      'create',
      'local',
      '--node',
      host.name,
      '--kind',
      'FILE_THIN',
      '--path',
      '/var/lib/pool',
      '--timeout',
      '5m',
    )
  }

  const size = ['--size', '64MiB', '--replicas', '2', '--timeout', '5m']
  await cluster.ask('volume', 'create', 'data', ...size)

  // All hosts of a lab show the same key.
  const login = await loginOf(lab.host('n1'))
  const rebooting = cluster.run('node', 'reboot', '--all', '--rolling', ...login)
  for (const host of lab.hosts) await bootAgain(host)
  const { code, stderr } = await rebooting
  const told = stderr.split('\n').filter((line) => line.startsWith('node/'))
  expect(told.map((line) => line.split(' ', 3).join(' '))).toEqual([
    'node/n1 is rebooting',
    'node/n1 is back',
    'node/n2 is rebooting',
    'node/n2 is back',
  ])
  expect(code).toBe(0)
  expect((await cluster.run('event', 'list')).stdout).not.toContain('SplitBrain')

  const { nodes } = await cluster.ask('node', 'list')
  for (const { meta, spec } of nodes) {
    expect(spec.schedulable).toBe(true)
    expect(Object.keys(meta.labels ?? {})).toEqual([])
  }
})

/** The program that a host runs in ends with its reboot. */
async function bootAgain(host: LabHost): Promise<void> {
  const boot = () =>
    host.boot().then(
      () => 'booted',
      (error) => String(error),
    )

  await expect.poll(boot).toBe('booted')
}
