import type {
  StorageClassSpec,
  StoragePoolKind,
  StoragePoolSpec,
  VolumeSpec,
} from '@keelson/shared/model'
import { RACK_LABEL } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createAdmission } from '../../store/commit/index.ts'
import {
  createJoinTokenCommand,
  createPoolCommand,
  createSnapshotCommand,
  createUserTokenCommand,
  createVolumeCommand,
  enrollNodeCommand,
  resizeVolumeCommand,
  restoreSnapshotCommand,
} from '../index.ts'
import { createClassCommand } from '../storage/class/fixture.ts'

const clock = createFakeClock({ now: 1_000 })
const admission = createAdmission({ clock, rng: seededRng(1) })

const named = { name: 'data', labels: {}, dryRun: false }

const refused = (call: () => unknown, message: string, code = 'INVALID_ARGUMENT') => {
  expect(call).toThrow(expect.objectContaining({ code }))
  expect(call).toThrow(message)
}

describe('every command', () => {
  it('is stamped with the time, the actor, and a fresh ID', () => {
    const first = admission.plain('DeleteVolume', 'user/ada', { name: 'data' })
    const second = admission.plain('DeleteVolume', 'user/ada', { name: 'data' })
    expect(first).toMatchObject({ type: 'DeleteVolume', name: 'data' })
    expect(first.stamp).toMatchObject({ now: 1_000, actor: 'user/ada' })
    expect(first.stamp.uid).not.toBe(second.stamp.uid)
  })
})

describe('names', () => {
  const spec = { poolSelector: '', replicas: 1 } as StorageClassSpec
  const creations: [kind: string, create: (name: string) => unknown][] = [
    [
      'class',
      (name) => createClassCommand(admission, 'a', { ...named, name }, { ...CLASS, ...spec }),
    ],
    ['volume', (name) => createVolumeCommand(admission, 'a', { ...named, name }, VOLUME)],
    ['pool', (name) => createPoolCommand(admission, 'a', { ...named, name }, POOL)],
    ['snapshot', (name) => createSnapshotCommand(admission, 'a', { ...named, name }, 'data')],
    [
      'volume',
      (volume) =>
        restoreSnapshotCommand(admission, 'a', { ...named, snapshot: 's1', volume, sizeBytes: 0 }),
    ],
    ['node', (node) => enrollNodeCommand(admission, { ...ENROLL, node })],
    [
      'user',
      (user) =>
        createUserTokenCommand(admission, 'a', TOKEN, { user, role: 'admin', validForMs: 0 }),
    ],
  ]

  it.each(creations)('of a new %s are DNS labels', (kind, create) => {
    for (const good of ['a', 'a-1', '1a', 'a'.repeat(63)]) expect(() => create(good)).not.toThrow()
    refused(() => create(''), `${kind} name is empty`)
    refused(() => create('a'.repeat(64)), 'has 64 characters, at most 63')

    for (const bad of ['A', '-a', 'a-', 'a.b', 'a b', 'ä', 'a\n']) {
      refused(() => create(bad), `${kind} name "${bad}" is not a DNS label`)
    }

    const tenant = ['volume', 'snapshot'].includes(kind) ? 'shop/' : ''
    expect(() => create(`${tenant}a`)).not.toThrow()
    refused(() => create(`${tenant}a/b`), `${kind} name "a/b" is not a DNS label`)
  })
})

const VOLUME: VolumeSpec = {
  sizeBytes: 2 ** 30,
  storageClass: '',
  pool: '',
  replicas: 0,
  nodes: [],
  sourceSnapshot: '',
}

const POOL: StoragePoolSpec = {
  node: 'n1',
  kind: 'FILE_THIN',
  path: '/srv/pool',
  overcommitPercent: 0,
}

const CLASS: StorageClassSpec = {
  replicas: 0,
  pool: '',
  poolKinds: [],
  poolSelector: '',
  failureDomain: '',
  failureDomainMode: 'PreferDifferent',
}

const ENROLL = {
  node: 'n1',
  labels: {},
  joinTokenId: 't1',
  joinSecretSha256: 'hash',
  machineKeySha256: 'hash',
}

const TOKEN = { id: 't1', text: 'secret text', secretHash: 'hash' }

describe('a requested volume size', () => {
  const create = (sizeBytes: number) =>
    createVolumeCommand(admission, 'a', named, { ...VOLUME, sizeBytes }).spec.sizeBytes

  const sizes: [asked: number, given: number][] = [
    [2 ** 20, 2 ** 20],
    [2 ** 20 + 1, 2 ** 20 + 4096],
    [10 ** 9, 1_000_001_536],
    [2 ** 50, 2 ** 50],
  ]

  it.each(sizes)('of %d bytes becomes %d bytes, a multiple of 4096', (asked, given) => {
    expect(create(asked)).toBe(given)
  })

  const bad: [sizeBytes: number, message: string][] = [
    [0, 'size 0 is not positive'],
    [-1, 'size -1 is not positive'],
    [4096, 'size 4096 bytes is below the smallest volume, 1 MiB'],
    [2 ** 50 + 1, 'is above the largest volume, 1 PiB'],
  ]

  it.each(bad)('of %d bytes is refused', (sizeBytes, message) => {
    refused(() => create(sizeBytes), message)
    refused(
      () => resizeVolumeCommand(admission, 'a', { name: 'data', sizeBytes, dryRun: false }),
      message,
    )
  })

  it('may be omitted in a restore, to use the size of the snapshot', () => {
    const request = { ...named, snapshot: 's1', volume: 'copy' }
    expect(restoreSnapshotCommand(admission, 'a', { ...request, sizeBytes: 0 }).sizeBytes).toBe(0)
    refused(
      () => restoreSnapshotCommand(admission, 'a', { ...request, sizeBytes: 1 }),
      'below the smallest',
    )
  })
})

describe('a volume', () => {
  it('has its node list sorted and deduplicated, and an unset replica count is left for its storage class to decide', () => {
    const nodes = ['b', 'a', 'b']
    const { spec } = createVolumeCommand(admission, 'a', named, { ...VOLUME, nodes })
    expect([spec.nodes, spec.replicas]).toEqual([['a', 'b'], 0])
  })

  it('has at most 8 replicas', () => {
    const create = (replicas: number) =>
      createVolumeCommand(admission, 'a', named, { ...VOLUME, replicas }).spec.replicas

    expect(create(8)).toBe(8)
    refused(() => create(9), '9 replicas requested, at most 8 are possible')
  })

  it('cannot set source_snapshot in a create request', () => {
    const spec = { ...VOLUME, sourceSnapshot: 's1' }
    refused(() => createVolumeCommand(admission, 'a', named, spec), 'source_snapshot is set by')
  })

  it('has labels that follow the Kubernetes syntax', () => {
    const labels = { 'bad key': 'x' }
    refused(
      () => createVolumeCommand(admission, 'a', { ...named, labels }, VOLUME),
      'label key "bad key"',
    )
  })
})

describe('a storage class', () => {
  it('defaults to one replica and to spreading over racks', () => {
    const { spec } = createClassCommand(admission, 'a', named, CLASS)
    expect(spec).toMatchObject({ replicas: 1, failureDomain: RACK_LABEL })
  })

  const bad: [name: string, spec: Partial<StorageClassSpec>, message: string][] = [
    ['too many replicas', { replicas: 9 }, 'at most 8 are possible'],
    ['a selector that cannot be read', { poolSelector: 'a b c' }, 'not a label selector term'],
    ['a failure domain that is no label', { failureDomain: 'no good' }, 'label key "no good"'],
    ['a pool that is no name', { pool: 'No' }, 'pool name "No" is not a DNS label'],
  ]

  it.each(bad)('with %s is refused', (_name, spec, message) => {
    refused(() => createClassCommand(admission, 'a', named, { ...CLASS, ...spec }), message)
  })
})

describe('the path of a new storage pool', () => {
  const path = (text: string) =>
    createPoolCommand(admission, 'a', named, { ...POOL, path: text }).spec.path

  const paths: [given: string, clean: string][] = [
    ['/srv/pool', '/srv/pool'],
    ['/srv/pool/', '/srv/pool'],
    ['//srv///pool//', '/srv/pool'],
    ['/srv/./pool/../other', '/srv/other'],
  ]

  it.each(paths)('is normalized from %s to %s', (given, clean) => {
    expect(path(given)).toBe(clean)
  })

  const bad: [path: string, message: string][] = [
    ['', 'pool path "" is not absolute'],
    ['srv/pool', 'pool path "srv/pool" is not absolute'],
    ['/', 'the root directory cannot be a pool'],
    ['/srv/..', 'the root directory cannot be a pool'],
    ['/proc/keelson', '"/proc/keelson" is on a kernel pseudo file system and cannot hold a pool'],
  ]

  it.each(bad)('is refused if it is "%s"', (given, message) => {
    refused(() => path(given), message)
  })

  const places: [kind: StoragePoolKind, path: string, disks: string[], place: string][] = [
    ['LVM', 'fast', [], 'fast'],
    ['LVM', '', ['/dev/sdb'], 'keelson-data'],
    ['LVM_THIN', 'fast/thin', [], 'fast/thin'],
    ['LVM_THIN', '', ['/dev/sdb', 'S64X'], 'keelson-data/thin'],
    ['ZFS', 'tank/keelson', [], 'tank/keelson'],
    ['ZFS_THIN', '', ['/dev/sdb'], 'keelson-data'],
    ['LVM', '', [], 'path is missing'],
    ['LVM', '/srv/pool', [], 'is not the name of a volume group'],
    ['LVM', 'a b', [], 'is not the name of a volume group'],
    ['LVM_THIN', 'fast', [], 'is not a volume group and a thin pool'],
    ['LVM_THIN', 'fast/thin_tdata', [], 'the name "thin_tdata" is reserved by LVM'],
    ['ZFS', 'mirror-0', [], '"mirror-0" starts with a prefix reserved by ZFS'],
    ['ZFS', 'tank//x', [], 'is not a ZFS pool'],
    ['FILE', '/srv', ['/dev/sdb'], 'a path instead of disks'],
    ['LVM', '', ['/dev/sdb', '/dev/sdb'], 'disk "/dev/sdb" is named twice'],
    ['LVM', '', ['--force'], '"--force" is not a disk path or serial'],
  ]

  it.each(places)(
    'of kind %s, given as "%s" with the disks %j, results in this path or error: %s',
    (kind, text, disks, wanted) => {
      const make = () =>
        createPoolCommand(admission, 'a', named, { ...POOL, kind, path: text, disks })
      if (wanted.includes(' ')) refused(make, wanted)
      else expect(make().spec.path).toBe(wanted)
    },
  )
})

describe('DRBD options of a storage class', () => {
  const options: [name: string, value: string, message: string][] = [
    ['net.ping-int', '15', ''],
    ['net.protocol', 'A', 'must be set through protocol'],
    ['net.allow-two-primaries', 'yes', 'cannot be overridden'],
    ['handlers.split-brain', '/bin/sh', 'must have the form options.NAME, net.NAME or disk.'],
    ['disk.c-max-rate', '100M; }', 'cannot have the value'],
  ]

  it.each(options)(
    'setting %s to "%s" gives the error "%s" (empty if accepted)',
    (name, value, message) => {
      const replication = { options: { [name]: value } }
      const make = () => createClassCommand(admission, 'a', named, { ...CLASS, replication })
      if (message === '') expect(make().spec.replication).toEqual(replication)
      else refused(make, message)
    },
  )

  it('are omitted if they equal the defaults', () => {
    const replication = { protocol: 'C', quorum: 'Auto', options: {} } as const
    const command = createClassCommand(admission, 'a', named, { ...CLASS, replication })
    expect(command.spec).not.toHaveProperty('replication')
  })
})

describe('the overcommit percentage of a new pool', () => {
  const overcommit = (kind: 'FILE' | 'FILE_THIN', overcommitPercent: number) =>
    createPoolCommand(admission, 'a', named, { ...POOL, kind, overcommitPercent }).spec
      .overcommitPercent

  const cases: [kind: 'FILE' | 'FILE_THIN', asked: number, given: number | string][] = [
    ['FILE', 0, 100],
    ['FILE', 100, 100],
    ['FILE', 101, 'a FILE pool cannot be overcommitted'],
    ['FILE', 99, 'a FILE pool cannot be overcommitted'],
    ['FILE_THIN', 0, 100],
    ['FILE_THIN', 100, 100],
    ['FILE_THIN', 10_000, 10_000],
    ['FILE_THIN', 99, 'overcommit 99 % is outside 100 to 10000 %'],
    ['FILE_THIN', 10_001, 'overcommit 10001 % is outside'],
  ]

  it.each(cases)(
    'of kind %s, requested as %d, results in this value or error: %s',
    (kind, asked, given) => {
      if (typeof given === 'number') expect(overcommit(kind, asked)).toBe(given)
      else refused(() => overcommit(kind, asked), given)
    },
  )
})

describe('creating a token', () => {
  it('a join token always expires, and is limited to a number of uses or to one node only if requested', () => {
    const request = { validForMs: 500, uses: 0, node: '' }
    const any = createJoinTokenCommand(admission, 'a', TOKEN, request)
    expect(any).toMatchObject({ id: 't1', secretSha256: 'hash', expiresAt: 1_500, node: '' })
    expect('uses' in any).toBe(false)

    const one = createJoinTokenCommand(admission, 'a', TOKEN, { ...request, uses: 1, node: 'n1' })
    expect(one).toMatchObject({ uses: 1, node: 'n1' })
    refused(
      () => createJoinTokenCommand(admission, 'a', TOKEN, { ...request, node: 'N1' }),
      'DNS label',
    )
  })

  it('a user token expires only if a lifetime is requested', () => {
    const request = { user: 'ada', role: 'viewer', validForMs: 0 } as const
    expect('expiresAt' in createUserTokenCommand(admission, 'a', TOKEN, request)).toBe(false)
    const short = createUserTokenCommand(admission, 'a', TOKEN, { ...request, validForMs: 500 })
    expect(short).toMatchObject({ user: 'ada', role: 'viewer', expiresAt: 1_500 })
  })

  it("the command that stores a token never contains the token's secret", () => {
    const request = { user: 'ada', role: 'admin', validForMs: 0 } as const
    expect(JSON.stringify(createUserTokenCommand(admission, 'a', TOKEN, request))).not.toContain(
      TOKEN.text,
    )
  })
})
