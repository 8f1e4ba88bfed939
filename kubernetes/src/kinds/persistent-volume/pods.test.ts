import { Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { findPodVolumes } from './pods.ts'

const db = Volume.fromPartial({ meta: { name: 'db' } })
const log = Volume.fromPartial({ meta: { name: 'log' } })

it('finds the volumes of a pod through its claims', () => {
  const claim = (name: string, volumeName?: string) =>
    [
      `acme/${name}`,
      { metadata: { name, namespace: 'acme' }, spec: volumeName ? { volumeName } : {} },
    ] as const

  const known = {
    claims: new Map([claim('data', 'pv-1'), claim('web-tmp', 'pv-2'), claim('new')]),
    persistentVolumes: new Map(
      (
        [
          ['pv-1', 'csi.keelson.io', 'db'],
          ['pv-2', 'csi.keelson.io', 'log'],
          ['pv-3', 'other', 'db'],
        ] as const
      ).map(([name, driver, volumeHandle]) => [
        name,
        { metadata: { name }, spec: { csi: { driver, volumeHandle } } },
      ]),
    ),
    volumes: new Map([
      ['db', db],
      ['log', log],
    ]),
  }

  const volumes = [
    { name: 'a', persistentVolumeClaim: { claimName: 'data' } },
    { name: 'tmp', ephemeral: {} },
    { name: 'b', persistentVolumeClaim: { claimName: 'new' } },
    { name: 'c' },
  ]

  const pod = { metadata: { name: 'web', namespace: 'acme' }, spec: { volumes } }
  expect(findPodVolumes(pod, known)).toEqual([db, log])
})
