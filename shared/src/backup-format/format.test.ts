import { expect, it } from 'vitest'
import {
  dataKeyOf,
  isValidLocation,
  parseManifest,
  repositoryAccess,
  sourceAccess,
} from './index.ts'

it('the derived data key unlocks the backups of volumes and VMs, but not the backup of the cluster state', () => {
  const key = 'ab'.repeat(32)
  const opens = (name: string): boolean =>
    sourceAccess(dataKeyOf(key), name).password === repositoryAccess(key, name).password

  expect(['vm-1', 'volume-1', 'cluster-state'].map(opens)).toEqual([true, true, false])
})

it.each([
  ['/mnt/my backups', true],
  ['https://s3.example.com:9000/bucket/a/b/', true],
  ['/', false],
  ['/mnt/../etc', false],
  ['relative', false],
  ['sftp:host:/backups', false],
  ['https://s3.example.com', false],
  ['https://user:password@s3.example.com/bucket', false],
])('validates the backup location %s (valid: %s)', (location, isValid) => {
  expect(isValidLocation(location)).toBe(isValid)
})

it.each([
  ['{"version":2}', 'has version 2; upgrade Keelson'],
  ['{"version":1}', 'is damaged: invalid uid'],
  ['{"vers', 'is damaged'],
  ['', 'is damaged'],
])('refuses the invalid backup manifest %j', (json, message) => {
  expect(() => parseManifest(json)).toThrow(message)
})
