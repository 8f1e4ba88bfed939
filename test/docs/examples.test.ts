/** Runs the examples of the help and the manual against a coordinator with simulated nodes. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { runCli } from '../../cli/src/app/index.ts'
import { startProxmox } from '../e2e/proxmox.ts'
import { helpExamples } from './command-lines.ts'
import { type ExampleCluster, startExampleCluster } from './example-cluster.ts'
import { writeExampleFiles } from './example-files.ts'
import { examplesAt, SITE_TESTS } from './example-sites.ts'
import { readText } from './markdown.ts'
import { expectSuccess, isBroken, prepare, runExample, type Surroundings } from './run-example.ts'

const LAUNCHER = join(import.meta.dirname, '../../keelson')

const help = await helpExamples()

let cluster: ExampleCluster

beforeAll(async () => {
  cluster = await startExampleCluster()
})
afterAll(() => cluster[Symbol.asyncDispose]())

const pathOf = (name: string): string => join(dirname(cluster.config), name)

it('finds no broken command among the examples in the CLI help and the manual', async () => {
  const lines = await examplesAt('cluster')
  const broken: string[] = []
  let succeeded = 0

  for (const line of lines) {
    const outcome = await runExample(cluster, line)
    if (outcome?.code === 0) succeeded++
    if (!outcome || isBroken(outcome)) broken.push(`${line}: ${outcome?.stderr}`)
  }

  expect(broken).toEqual([])
  expect(succeeded).toBeGreaterThan(lines.length / 2)
})

it.each(Object.entries(SITE_TESTS))(
  'has a test file that runs the example commands of the test environment "%s"',
  (site, file) => {
    expect(readText(file)).toContain(`examplesAt('${site}')`)
  },
)

it.each([
  'vm rescue enable web --image ubuntu-24.04',
  'vm create big --cpu 1 --memory 1500KiB',
  'profile verify missing.yaml',
])('recognizes the deliberately wrong example command "%s" as broken', async (line) => {
  expect(isBroken((await runExample(cluster, line))!)).toBe(true)
})

it('every list command can print its output as CSV', async () => {
  for (const line of help.filter((one) => /^[\w -]+ list( lan)?$/.test(one))) {
    const outcome = await runExample(cluster, `${line} -o csv`)
    if (outcome) expect.soft(outcome.stdout, line).toMatch(/^[A-Z ]+,.*\r\n(.*,.*\r\n)*$/)
  }
})

it('runs the documented example commands that import VMs from a hypervisor', async () => {
  await using proxmox = await startProxmox(pathOf('proxmox'))
  proxmox.write('local/disk.raw', Buffer.alloc(2 ** 20))
  await prepare(cluster, 'network create dmz --subnet 10.3.0.0/24')

  function defineVm(id: number, name: string, bridge: string): void {
    const nic = `net0: virtio=BC:24:11:00:00:${id - 90},bridge=${bridge}`
    proxmox.write(`${id}.conf`, `name: ${name}\nmemory: 512\nvirtio0: local:disk.raw\n${nic}\n`)
  }

  const hypervisor: Surroundings = {
    site: 'hypervisor',
    config: cluster.config,
    // The cluster already has VMs with the examples' names.
    localize: (line) =>
      line.replace(/--from \S+/, proxmox.flags).replace(/(?<=^vm import )\w+/, 'old-$&'),
  }

  for (const line of await examplesAt('hypervisor')) {
    defineVm(100, 'old-web', line.includes('vmbr0.20') ? 'vmbr0,tag=20' : 'vmbr0')
    defineVm(101, 'old-db', 'vmbr0')

    // Simulated nodes take no disks, which only the plan's last check finds. An example without a
    // mapping shows the plan that asks for one.
    const { stderr, stdout } = (await runExample(hypervisor, line))!
    const problem = /--(map-)?network/.test(line)
      ? /^Problems\n.*its nodes are simulated.*\n(?! )/m
      : /--map-network vmbr0=NETWORK/

    expect.soft(stdout, `${line}\n${stderr}`).toMatch(problem)
  }
})

it('runs the documented examples of "keelson vm ssh"', async () => {
  // With -G, OpenSSH checks its arguments and prints its settings instead of connecting.
  const settings = pathOf('ssh-settings')
  const ssh = `#!/bin/sh\nexec /usr/bin/ssh -G -T -F /dev/null "$@" >>${settings}\n`
  await mkdir(pathOf('bin'))
  await writeFile(pathOf('bin/ssh'), ssh, { mode: 0o755 })

  const lines = await examplesAt('guest')
  await expectSuccess({ ...cluster, site: 'guest', env: { PATH: pathOf('bin') } }, lines)

  const proxies = (await readFile(settings, 'utf8')).match(/^proxycommand .*'--stdio'/gm)
  expect(proxies).toHaveLength(lines.length)
})

it('runs the documented example commands that need standard input', async () => {
  for (const line of await examplesAt('launcher')) {
    const inputFile = / <(\S+)/.exec(line)?.[1]

    const launch: typeof runCli = async (words, { directory, env, stderr }) => {
      if (inputFile) await writeExampleFiles(directory, [inputFile], {})

      const script = `exec "$@" <${inputFile ?? '/dev/null'}`
      const child = spawn('/bin/sh', ['-c', script, 'sh', LAUNCHER, ...words], {
        cwd: directory,
        env: { ...env, HOME: directory, PATH: process.env.PATH },
        stdio: ['ignore', 'ignore', 'pipe'],
      })

      child.stderr.on('data', (data) => stderr.write(String(data)))
      return (await once(child, 'close'))[0]
    }

    await expectSuccess({ ...cluster, site: 'launcher' }, [line], launch)
  }
})
