/** The downtime of a warm import beside a cold one, and an import from vSphere beside curl. */
import { execFile } from 'node:child_process'
import { randomFillSync } from 'node:crypto'
import { once } from 'node:events'
import { open, readFile } from 'node:fs/promises'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type EndToEnd, poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { startProxmox } from '../e2e/proxmox.ts'
import { lacksParts } from '../kubernetes/operators/supplied-parts.ts'
import { startVsphere } from '../machines/vsphere.ts'
import { until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'
import { timed } from './measure.ts'

const MIB = 2 ** 20
const SIZE_MIB = 1024 * Number(process.env.BENCH_GIB ?? 1)
const TIME = { unit: 'ms', better: 'lower' } as const

/** The VMs stay halted, so the node needs neither libvirt nor KVM. */
export async function benchImports(note: Note): Promise<void> {
  installTools(['test/e2e/import-export'])
  await using cluster = await startEndToEnd(undefined, [
    '--label',
    'machine.keelson.io/emulation=true',
  ])

  const pool = await poolDirectory(cluster, 'pool')
  await run(cluster, 'cluster settings set vm.engine=KubeVirt')
  await run(cluster, `pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await until("the node's inventory", () =>
    run(cluster, 'vm create probe --cpu 1 --memory 64MiB --dry-run').then(
      () => true,
      () => undefined,
    ),
  )

  const disk = join(cluster.directory, 'disk.raw')
  await writeEvery(disk, 1)
  await measureWarm(cluster, disk, note)
  if (!lacksParts('the import from vSphere', 'vcsim')) await measureVsphere(cluster, disk, note)
}

async function measureWarm(cluster: EndToEnd, disk: string, note: Note): Promise<void> {
  await using proxmox = await startProxmox(join(cluster.directory, 'pve'))
  proxmox.write('100.conf', `memory: 64\nvirtio0: ${disk}\n`)

  const flags = `${proxmox.flags} --source 100`
  using link = await startLink(flags, 100e6)
  await run(cluster, `vm import warm ${flags} --warm`)
  await writeEvery(disk, 100)

  const value = await timed(() => run(cluster, `vm import warm ${link.flags}`))
  const peer = await timed(() => run(cluster, `vm import cold ${link.flags} --new-uuid`))
  note({
    ...TIME,
    name: 'import: downtime after a warm pass, at 100 Mbit/s',
    value,
    peer,
    goal: 0.1,
  })
}

async function measureVsphere(cluster: EndToEnd, disk: string, note: Note): Promise<void> {
  await using vsphere = await startVsphere(join(cluster.directory, 'vcenter'))
  await vsphere.createVm({ name: 'erp', disks: [disk] })

  let path = ''

  vsphere.proxy.faults.onDownload = ({ url = '' }) => {
    path = url
    return undefined
  }

  for (const megabits of [100, 1_000]) {
    using link = await startLink(vsphere.flags, megabits * 1e6)
    const before = await cpuSeconds(cluster)
    const value = await timed(() =>
      run(cluster, `vm import erp${megabits} ${link.flags} --source erp --new-uuid`),
    )

    // The slowest of these limits an import when each has a machine of its own.
    for (const [part, seconds] of megabits === 1_000 ? await cpuSeconds(cluster) : []) {
      const rate = (SIZE_MIB * MIB) / 1e6 / (seconds - before.get(part)!)
      note({
        name: `import: for each CPU second of the ${part}`,
        value: rate,
        unit: 'MB',
        better: 'higher',
      })
    }

    // vcsim asks no session of a download, and the proxy takes any.
    const args = [
      '-fsk',
      '-b',
      'a=b',
      '-o',
      `${disk}.copy`,
      `https://127.0.0.1:${link.port}${path}`,
    ]

    const peer = await timed(() => promisify(execFile)('curl', ['--noproxy', '*', ...args]))
    note({ ...TIME, name: `import: from vSphere, at ${megabits} Mbit/s`, value, peer, goal: 1.2 })
  }
}

/** The CLI's is that of this process's ended children, with all their threads. */
async function cpuSeconds({ agent, coordinator }: EndToEnd): Promise<Map<string, number>> {
  const fields = (await readFile('/proc/self/stat', 'utf8')).split(') ')[1]!.split(' ')
  return new Map([
    ['CLI', (Number(fields[13]) + Number(fields[14])) / 100],
    ["coordinator's main thread", await coordinator.threadSeconds()],
    ["agent's main thread", await agent.threadSeconds()],
  ])
}

async function run(cluster: EndToEnd, line: string): Promise<void> {
  const { code, stderr } = await cluster.keelson(...line.split(' '), '--timeout', '30m')
  if (code !== 0) throw new Error(stderr)
}

/** Fills every `stride`th MiB with random data. */
async function writeEvery(path: string, stride: number): Promise<void> {
  await using file = await open(path, stride === 1 ? 'w' : 'r+')
  const piece = Buffer.alloc(MIB)
  for (let mib = 0; mib < SIZE_MIB; mib += stride) {
    await file.write(randomFillSync(piece), 0, MIB, mib * MIB)
  }
}

/** A TCP proxy in front of the server that `flags` name. Its connections share the rate. */
async function startLink(
  flags: string,
  bitsPerSecond: number,
): Promise<Disposable & { readonly flags: string; readonly port: number }> {
  const [address = '', target] = /127\.0\.0\.1:(\d+)/.exec(flags)!
  let idleAt = 0

  const link = createServer({ noDelay: true }, async (client) => {
    const server = connect({ host: '127.0.0.1', port: Number(target), noDelay: true })
    client
      .on('error', () => {})
      .on('close', () => server.destroy())
      .pipe(server)

    try {
      for await (const data of server) {
        idleAt = Math.max(idleAt, performance.now() - 20) + (8_000 * data.length) / bitsPerSecond
        if (idleAt - performance.now() > 5) await delay(idleAt - performance.now())

        await new Promise((resolve) => client.write(data, resolve))
      }
    } catch {
      // The client has gone.
    }

    client.end()
  }).listen(0, '127.0.0.1')

  await once(link, 'listening')

  const { port } = link.address() as AddressInfo
  return {
    port,
    flags: flags.replace(address, `127.0.0.1:${port}`),
    [Symbol.dispose]: () => void link.close(),
  }
}
