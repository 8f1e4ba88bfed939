/** A reinstalled node has no record of an encrypted pool. Its tools are scripted here. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import { expect, it, onTestFinished } from 'vitest'
import type { PoolConfig, StorageDriver } from '../driver.ts'
import { createPoolKeys } from './pool-keys.ts'
import { withEncryption } from './pools.ts'

const UUID = '0a0a0a0a-0000-4000-8000-00000000000d'
const JWE = { protected: 'a', encrypted_key: '', iv: 'b', ciphertext: 'c', tag: 'd' }
const OPENED = `open luks-${UUID}`

/** The disk has the header of pool-a. Any command that could write to it fails the test. */
async function reinstall({ canUnseal = true, uid = 'pool-a' }) {
  const directory = await mkdtemp(join(tmpdir(), 'keelson-luks-'))
  onTestFinished(() => rm(directory, { recursive: true }))

  const disk = join(directory, 'disk')
  await writeFile(disk, '')

  const steps: (string | PoolConfig)[] = []

  function answer(line: string, input: unknown): string {
    if (line.startsWith('blkid')) return `LABEL=pool-a\nUUID=${UUID}\nTYPE=crypto_LUKS\n`
    if (line.includes(' token export ')) return JSON.stringify({ jwe: JWE })
    if (line === 'clevis decrypt' && input === 'a..b.c.d' && canUnseal) return 'passphrase'

    const isOpen = line.includes(' open ') && input === 'passphrase'
    steps.push(isOpen ? `open ${line.split(' ').at(-1)}` : line)
    if (!isOpen) throw new Error(`${line} failed`)
    return ''
  }

  const runner: CommandRunner = {
    async run({ args, file, input }) {
      const stdout = answer([file, ...args].join(' '), input)
      return { stdout, stderr: '', exitCode: 0, durationMs: 0 }
    },
  }

  const pool: PoolConfig = {
    uid,
    name: 'vault',
    kind: 'LVM_THIN',
    path: 'vault/thin',
    clusterId: 'new',
    disks: [disk],
    encryption: { tpm: true, tang: [] },
    adopted: true,
    provisioned: true,
  }

  const inner = { preparePool: async (config: PoolConfig) => void steps.push(config) }
  const options = { runner, stateDirectory: directory, deviceDirectory: directory }
  const driver = withEncryption(inner as unknown as StorageDriver, options)
  return { driver, keys: createPoolKeys(options), pool, steps }
}

it('unlocks an adopted pool with the key in its header, and wipes nothing', async () => {
  const { driver, pool, steps } = await reinstall({})
  await driver.preparePool(pool)
  expect(steps).toEqual([OPENED, { ...pool, disks: [`/dev/mapper/luks-${UUID}`], wipe: false }])
})

it('reports it as locked if the TPM is another, and takes its recovery key', async () => {
  const { driver, keys, pool, steps } = await reinstall({ canUnseal: false })
  await expect(driver.preparePool(pool)).rejects.toMatchObject({ reason: 'locked' })

  await keys.unlock(pool, 'passphrase')
  expect(steps).toEqual(['clevis decrypt', OPENED])
})

it('touches no disk for a wrong UID', async () => {
  const { driver, pool, steps } = await reinstall({ uid: 'pool-z' })
  await expect(driver.preparePool(pool)).rejects.toMatchObject({ code: 'FAILED_PRECONDITION' })
  expect(steps).toEqual([])
})
