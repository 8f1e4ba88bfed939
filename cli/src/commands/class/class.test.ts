import { StorageClass } from '@keelson/shared/api'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

describe('class create', () => {
  it.each([
    [
      'class create gold --replicas 3',
      { replicas: 3, poolKinds: [], failureDomain: '', failureDomainMode: 0 },
    ],
    [
      'class create gold --replicas 2 --pool fast --kind FILE --kind FILE_THIN ' +
        '--pool-selector tier=gold --failure-domain zone --failure-domain-mode different',
      {
        replicas: 2,
        pool: 'fast',
        poolKinds: [5, 6],
        poolSelector: 'tier=gold',
        failureDomain: 'zone',
        failureDomainMode: 1,
        replication: undefined,
      },
    ],
    [
      'class create gold --replicas 3 --protocol A --quorum majority --on-no-quorum io-error ' +
        '--drbd-option net.ping-int=20 --drbd-option disk.c-max-rate=100M ' +
        '--always-replicated --filesystem xfs',
      {
        filesystem: 'xfs',
        replication: {
          always: true,
          protocol: 1,
          quorum: 2,
          onNoQuorum: 2,
          options: { 'net.ping-int': '20', 'disk.c-max-rate': '100M' },
        },
      },
    ],
  ])('"%s" sends the matching storage class spec', async (line, spec) => {
    let asked: object | undefined
    cluster.services = {
      classes: {
        async createStorageClass(request) {
          asked = request
          const { name, spec } = request
          return { storageClass: { ...StorageClass.fromPartial({ meta: { name } }), spec } }
        },
      },
    }

    const { code, stdout } = await cluster.run(`${line} --no-headers`)
    expect(asked).toMatchObject({ name: 'gold', spec })
    expect(stdout).toMatch(/^gold +[23] /)
    expect(code).toBe(0)
  })
})

it('"class create" refuses a --drbd-option that does not have the form section.name=value', async () => {
  const { code, stderr } = await cluster.run('class create x --replicas 1 --drbd-option ping-int=1')
  expect([code, stderr]).toEqual([2, expect.stringContaining('not an option such as net.ping-int')])
})

describe('class show', () => {
  it('shows the defaults of unset fields', async () => {
    const storageClass = StorageClass.fromPartial({ meta: { name: 'gold' }, spec: { replicas: 2 } })
    cluster.services = { classes: { getStorageClass: async () => ({ storageClass }) } }

    const { stdout } = await cluster.run('class show gold')
    expect(stdout).toContain('Failure domain:  topology.kubernetes.io/rack (prefer-different)')
    expect(stdout).toContain('Kinds:           any')
    expect(stdout).toContain('Replicated:      with two or more replicas')
    expect(stdout).toContain(
      'Protocol:        C (synchronous: a write completes once it is on every connected',
    )
    expect(stdout).toContain('Without quorum:  suspend-io (I/O is suspended')
  })
})
