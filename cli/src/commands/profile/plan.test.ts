import { Node } from '@keelson/shared/api'
import type { HardwareProfileSpec, HardwareSection, PhysicalDisk } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { type ProfileTarget, planProfile } from './plan.ts'

const disk = (kernelName: string, over: Partial<PhysicalDisk> = {}) =>
  ({ kernelName, uid: `uid of ${kernelName}`, transport: 'NVME', usage: 'FREE', ...over }) as const

const disks = (...all: readonly object[]): HardwareSection =>
  ({ name: 'disks', facts: { disks: all } }) as unknown as HardwareSection

const SPEC: HardwareProfileSpec = {
  disks: { data: { transport: 'NVME' } },
  labels: { tier: 'gold' },
  reserve: { cpus: 2, memory: '8GiB' },
  pools: { nvme: { kind: 'LVM_THIN', disks: 'data' } },
}

function plan(over: Partial<ProfileTarget> = {}, spec = SPEC) {
  const node: ProfileTarget = {
    node: Node.fromPartial({ meta: { name: 'n1' } }),
    sections: [disks(disk('nvme0n1'))],
    pools: new Set(),
    bridges: new Set(),
    reserve: undefined,
    ...over,
  }

  return planProfile({ name: 'p', lineage: ['p'], spec }, node)
}

const shown = (over?: Partial<ProfileTarget>, spec?: HardwareProfileSpec) =>
  plan(over, spec).changes.map(({ after, before, sign, what }) =>
    [sign, what, before, after].filter(Boolean).join(' '),
  )

const has = (profile: string, labels = {}) =>
  Node.fromPartial({ meta: { name: 'n1', labels }, spec: { profile } })

describe('the plan for applying a hardware profile to a node', () => {
  it('adds the profile with its label, reservation and pool to a new node', () => {
    expect(shown()).toEqual([
      '+ profile p',
      '+ label tier gold',
      '+ reserve 2 CPUs, 8GiB',
      '+ pool nvme LVM_THIN of nvme0n1',
    ])
  })

  it('creates a bridge from the network ports that the profile selects, if the node has Open vSwitch', () => {
    const spec = {
      links: { fast: { speedMbps: 25_000 } },
      bridges: { 'br-vms': { links: 'fast' } },
    }

    const link = (name: string, over = {}) => ({
      name,
      kind: 'PHYSICAL',
      speedMbps: 25_000,
      ...over,
    })

    const links = [
      link('eth1'),
      link('eth2', { master: 'bond0' }),
      link('eth3', { speedMbps: 1_000 }),
    ]

    const sections = [{ name: 'nics', facts: { links } } as unknown as HardwareSection]
    const without = has('p')
    const node = { ...without, status: { ...without.status!, capabilities: ['bridge'] } }
    expect(shown({ node, sections }, spec)).toEqual(['+ bridge br-vms with eth1'])
    expect(plan({ node, sections }, spec).bridges).toMatchObject([
      { name: 'br-vms', spec: { node: 'n1', ports: ['eth1'] } },
    ])
    expect(shown({ node, sections, bridges: new Set(['br-vms']) }, spec)).toEqual([])
    expect(shown({ node, sections: [] }, spec)).toEqual([
      '! bridge br-vms none of 0 ports with role fast is free',
    ])
    expect(shown({ node: without, sections }, spec)).toEqual([
      '! bridge br-vms Open vSwitch is not responding on the node',
    ])
  })

  it('derives the rack label from the LLDP switch names, if they all indicate the same rack', () => {
    const spec = { switchLabels: { rack: 'tor-*-?' } }

    const cabled = (...names: string[]) => {
      const links = names.map((systemName) => ({ neighbour: { systemName } }))
      const nics = { name: 'nics', facts: { links } } as unknown as HardwareSection
      return shown({ node: has('p'), sections: [nics] }, spec)
    }

    expect(cabled('tor-a12-1', 'tor-a12-2', 'spine1')).toEqual(['+ label rack a12'])
    expect(cabled('tor-a12-1', 'tor-b07-2')).toEqual([
      '! label rack switches disagree: a12 and b07',
    ])
    expect(cabled('spine1')).toEqual(['! label rack no LLDP switch name matches tor-*-?'])
  })

  it('is empty for a node that already matches the profile', () => {
    const node = { node: has('p', { tier: 'gold' }), reserve: SPEC.reserve }
    expect(shown({ ...node, pools: new Set(['nvme']) })).toEqual([])
  })

  it('lists the settings that are replaced or removed when the node had another profile', () => {
    const before = { node: has('old', { tier: 'tin' }), reserve: SPEC.reserve }
    expect(shown(before, { labels: { tier: 'gold' } })).toEqual([
      '~ profile old p',
      '~ label tier tin gold',
      '- reserve 2 CPUs, 8GiB',
    ])
  })

  it('builds a pool only from the free disks that the profile selects, and refers to them by stable ID', () => {
    const sections = [
      disks(
        disk('nvme0n1'),
        disk('nvme1n1', { usage: 'FOREIGN', signature: 'ext4' }),
        { ...disk('nvme2n1'), usage: undefined },
        disk('sda', { transport: 'SATA' }),
      ),
    ]

    const { changes, pools } = plan({ sections })
    expect(changes.at(-1)?.after).toBe(
      'LVM_THIN of nvme0n1; skipped: nvme1n1 (ext4), nvme2n1 (not examined)',
    )
    expect(pools.map(({ spec }) => spec)).toEqual([
      expect.objectContaining({ disks: ['uid of nvme0n1'], wipe: false, node: 'n1' }),
    ])
  })

  it('creates no pool if none of the disks that the profile selects is free', () => {
    const { changes, pools } = plan({ sections: [disks(disk('nvme0n1', { usage: 'OS' }))] })
    expect(changes.at(-1)).toMatchObject({
      sign: '!',
      after: 'LVM_THIN: none of 1 disks with role data is free',
    })
    expect(pools).toEqual([])
  })
})
