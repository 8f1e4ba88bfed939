import { GetNodeHardwareResponse, GetReadingsResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, sampleVm } from '../../testing/index.ts'

const MIB = 2 ** 20
let cluster: FakeCluster
let askedNodes: string[]

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  askedNodes = []
  const vms = [placed('db', 'n1'), placed('idle', 'n1'), placed('web', 'n2'), placed('off', '')]
  const use = {
    'u-db': { cpus: 1.25, diskReadBytesPerSecond: 3 * MIB },
    'u-idle': { cpus: 0 },
    'u-web': { cpus: 3.5, sentBytesPerSecond: 10 * MIB },
  }

  cluster.services = {
    machines: {
      async listVirtualMachines() {
        return { virtualMachines: vms, nextPageToken: '', resourceVersion: 9n }
      },
    },
    nodes: {
      async getNodeHardware({ node }) {
        askedNodes.push(node)
        const here = vms.filter(({ status }) => status?.node === node)
        const told = here.map(({ meta }) => {
          const uid = meta!.uid as keyof typeof use
          return { uid, guestMemoryBytes: BigInt(512 * MIB), rates: use[uid] }
        })

        return GetNodeHardwareResponse.fromPartial({ readings: { machines: { machines: told } } })
      },
    },
  }
})

/** A machine on a host, whose uid is made of its name. */
const placed = (name: string, node: string) =>
  sampleVm(name, { meta: { name, uid: `u-${name}` }, status: { node } })

const linesOf = (text: string) => text.trim().split('\n')
const namesIn = (text: string) => linesOf(text).map((line) => line.split(/\s+/)[0])

it('"vm metrics list" lists the busiest VMs first, and VMs without metrics last', async () => {
  const { code, stdout } = await cluster.run('vm metrics list')
  expect(code).toBe(0)
  expect(namesIn(stdout)).toEqual(['NAME', 'web', 'db', 'idle', 'off'])
  expect(linesOf(stdout)[1]).toMatch(/^web +n2 +3\.50 +4 +512MiB +16GiB +0B\/s .* 10MiB\/s$/)
  expect(linesOf(stdout)[4]).toMatch(/^off +- +- +4 +- +16GiB +- /)

  // Each host once.
  expect(askedNodes.sort()).toEqual(['n1', 'n2'])

  const byDisk = await cluster.run('vm metrics list --by disk --limit 1 -o name')
  expect(byDisk.stdout).toBe('vm/db\n')
})

it('"vm metrics list" falls back to per-VM metrics if the user has no permission to read nodes', async () => {
  const last = (name: string, value: number) => {
    return {
      name,
      points: [
        { time: new Date(0), value: 1 },
        { time: new Date(60_000), value },
      ],
    }
  }

  cluster.services.nodes = {
    async getNodeHardware() {
      throw new KeelsonError('PERMISSION_DENIED', 'hosts are for the operator')
    },
  }
  cluster.services.resources = {
    async getResourceReadings({ kind, name }) {
      const isDb = kind === 'vm' && name === 'db'
      return GetReadingsResponse.fromPartial({
        series: isDb ? [last('used.cpuMillis', 1_500), last('reserved.cpuMillis', 4_000)] : [],
      })
    },
  }

  const { stdout } = await cluster.run('vm metrics list --limit 1 -o json')
  expect(JSON.parse(stdout).machines).toMatchObject([{ name: 'db', use: { cpus: 1.5 } }])
})

it('"vm metrics list --watch" runs until --timeout expires, and exits with 0', async () => {
  // The timeout also limits connecting. It must end before the refresh after 15 s.
  const { code, stdout } = await cluster.run(
    'vm metrics list --watch --limit 1 --timeout 10s -o json',
  )

  expect(code).toBe(0)
  expect(JSON.parse(stdout).machines).toMatchObject([{ name: 'web', use: { cpus: 3.5 } }])
})
