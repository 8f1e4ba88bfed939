/** The LUKS driver with real cryptsetup, clevis and Tang: crashes, lost records, damaged disks. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { PoolConfig } from '../../../agent/src/storage/pools/index.ts'
import { installTools } from '../../suites/packages.ts'
import { startLab } from '../index.ts'
import { openHarnesses } from '../storage/remote.ts'
import { startTang } from './key-servers.ts'

const STATE = '/var/lib/luks-test'
const RECORDED = 'encryption recorded'
const FOR_EACH_DISK = [RECORDED, 'disk formatted', 'token written', 'disk opened', RECORDED]

it('the LUKS driver recovers from a crash at every step, and never reformats a disk of the pool', async () => {
  installTools(['test/lab/scenarios/luks'])
  await using lab = await startLab({ name: 'luks-crashes', hosts: 1, image: 'encryption' })
  await using tang = await startTang(join(lab.directory, 'tang'))
  const n1 = lab.host('n1')
  const { luks } = await openHarnesses(n1, ['dm_thin_pool'])
  const [d1, d2] = [n1.disk('d1'), n1.disk('d2')]
  const sealedTo = (thumbprint: string) => ({ tpm: false, tang: [{ url: tang.url, thumbprint }] })
  const pool: PoolConfig = {
    uid: randomUUID(),
    clusterId: randomUUID(),
    name: 'vault',
    kind: 'LVM_THIN',
    path: 'vault/thin',
    disks: [d1, d2],
    wipe: true,
    encryption: sealedTo(tang.thumbprint),
  }

  const prepare = (changes: Partial<PoolConfig> = {}) =>
    luks({ method: 'preparePool', pool: { ...pool, ...changes }, stateDirectory: STATE })

  const signatures = () => n1.ok(`wipefs --noheadings -O TYPE ${d1} ${d2} | sort -u`)
  const group = () => n1.ok('vgs --noheadings -o vg_uuid,pv_name vault')
  const lock = () =>
    n1.ok('vgchange -an vault && ls /dev/mapper | grep ^luks- | xargs -n1 cryptsetup close')

  // Refusals leave every disk as it was.
  await n1.ok(`mkswap ${d2}`)
  await expect(prepare({ wipe: false })).rejects.toThrow('is not empty')
  await expect(prepare({ encryption: sealedTo('x'.repeat(43)) })).rejects.toThrow('cannot seal')
  expect(await signatures()).toBe('swap')

  expect(await prepare()).toEqual([
    RECORDED,
    ...FOR_EACH_DISK,
    ...FOR_EACH_DISK,
    'disks checked',
    'volume group created',
    'thin pool created',
    'pool recorded',
    'autoactivation disabled',
    RECORDED,
    // The retry after the last crash finds a complete pool.
    'pool recorded',
  ])
  expect(await signatures()).toBe('crypto_LUKS')

  const created = await group()
  expect(created.match(/\/dev\/mapper\/luks-/g)).toHaveLength(2)

  // Disks whose headers are destroyed look empty.
  await lock()
  await n1.ok(`wipefs --all --backup ${d1} ${d2}`)
  await expect(prepare()).rejects.toThrow('has vanished')
  expect(await signatures()).toBe('')
  await n1.ok(`for disk in ${d1} ${d2}; do for offset in 0x00000000 0x00004000; do
    dd if=~/wipefs-$(basename $disk)-$offset.bak of=$disk bs=1 seek=$((offset)) conv=fsync || exit
  done; done`)

  // The headers are enough for a node that has lost its records.
  await n1.ok(`rm -r ${STATE}`)
  tang.isUp = false
  await expect(prepare()).rejects.toThrow('pool vault is locked')
  tang.isUp = true
  await prepare()
  expect(await group()).toBe(created)

  expect(await luks({ method: 'removePool', pool, stateDirectory: STATE })).toContain('keys erased')
  expect(await signatures()).toBe('')
  expect(await n1.ok(`ls /dev/mapper; find ${STATE} -type f`)).toBe('control')
})
