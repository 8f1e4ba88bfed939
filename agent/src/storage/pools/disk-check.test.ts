import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants, mkdtemp, open, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { checkDisksFree, parseSignatures, wipeDisk, wipeWithPartitions } from './disk-check.ts'

const runner = createLocalRunner()
const tool = async (file: string, ...args: string[]) =>
  (await runner.run({ file, args, timeoutMs: 60_000 })).stdout.trim()

/** Starts a process that keeps the device open. */
async function holdOpen(device: string, seconds: number) {
  await using file = await open(device)
  return spawn('sleep', [String(seconds)], { stdio: [file.fd, 'ignore', 'ignore'] })
}

describe('parseSignatures', () => {
  it.each([
    ['', []],
    ['{"signatures": []}', []],
    [
      '{"signatures": [{"device":"sdb","offset":"0x438","type":"ext4"},{"offset":"0x0","type":"drbd"}]}',
      [
        { type: 'drbd', offsetBytes: 0 },
        { type: 'ext4', offsetBytes: 0x438 },
      ],
    ],
  ])(
    'returns the disk signatures, sorted by offset, for the wipefs output %j',
    (text, signatures) => {
      expect(parseSignatures(text)).toEqual(signatures)
    },
  )
})

describe('a disk for a pool', () => {
  let directory: string
  let disk: string
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-disk-check-'))
    const image = join(directory, 'image')
    await writeFile(image, '')
    await truncate(image, 64 * 1024 * 1024)
    disk = await tool('losetup', '--find', '--show', image)
  })
  afterAll(async () => {
    await tool('losetup', '--detach', disk)
    await rm(directory, { recursive: true })
  })
  beforeEach(() => wipeDisk(runner, disk))

  it('is accepted as free if it has no signatures', async () => {
    expect(await checkDisksFree(runner, [disk], { wipe: false })).toEqual([disk])
  })
  it('is rejected if it has a signature, unless wiping is allowed', async () => {
    await tool('mkfs.ext4', '-q', disk)
    await expect(checkDisksFree(runner, [disk], { wipe: false })).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      message: `disk ${disk} is not empty: it has ext4 at offset 1080`,
    })
    expect(await checkDisksFree(runner, [disk], { wipe: true })).toEqual([disk])
    await wipeDisk(runner, disk)
    expect(await checkDisksFree(runner, [disk], { wipe: false })).toEqual([disk])
  })
  it('is rejected while open exclusively, even if wiping is allowed', async () => {
    await using _claim = await open(disk, constants.O_RDONLY | constants.O_EXCL)
    const refusal = {
      code: 'FAILED_PRECONDITION',
      reason: 'in-use',
      message: `disk ${disk} is in use`,
    }

    await expect(checkDisksFree(runner, [disk], { wipe: true })).rejects.toMatchObject(refusal)
    await expect(wipeDisk(runner, disk)).rejects.toMatchObject(refusal)
  })
  it('is rejected if it is not a block device or is listed twice', async () => {
    for (const disks of [['sdb'], [join(directory, 'image')], [disk, disk]]) {
      await expect(checkDisksFree(runner, disks, { wipe: true })).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
      })
    }
  })
})

describe('a disk with partitions', () => {
  let directory: string
  let disk: string

  /** A table of one partition that begins at 1 MiB and is 32 MiB long. */
  const table = Buffer.alloc(512)
  table.set([0, 0, 0, 0, 0x83, 0, 0, 0], 446)
  table.writeUInt32LE(2048, 454)
  table.writeUInt32LE(65_536, 458)
  table.set([0x55, 0xaa], 510)
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-disk-check-'))
    const image = join(directory, 'image')
    await writeFile(image, table)
    await truncate(image, 64 * 1024 * 1024)
    disk = await tool('losetup', '--find', '--show', '--partscan', image)

    // Some kernels do not read tables by themselves.
    await tool('partx', '--update', disk)
    await tool('mkfs.ext4', '-q', `${disk}p1`)
  })
  afterEach(async () => {
    await tool('losetup', '--detach', disk)
    await rm(directory, { recursive: true })
  })

  it.each([
    ['the disk', ''],
    ['a partition', 'p1'],
  ])('is wiped although a process briefly opens %s, as udev does', async (_, suffix) => {
    await holdOpen(`${disk}${suffix}`, 0.7)

    await wipeWithPartitions(runner, disk)

    expect(await checkDisksFree(runner, [disk], { wipe: false })).toEqual([disk])
  })

  it('loses its partitions although one is probed while the table is erased', async () => {
    let probe: ChildProcess | undefined
    const probingRunner: CommandRunner = {
      ...runner,
      async run(command) {
        const erasesTable = command.args?.includes('--all') && command.args.includes(disk)
        if (erasesTable) probe = await holdOpen(`${disk}p1`, 60)

        // The probe lasts until it has made one rescan fail.
        return runner.run(command).finally(() => command.file === 'blockdev' && probe?.kill())
      },
    }

    await wipeWithPartitions(probingRunner, disk)

    expect(await checkDisksFree(runner, [disk], { wipe: false })).toEqual([disk])
  })

  it('is not erased if a partition is claimed while the disk is being checked', async () => {
    await using claims = new AsyncDisposableStack()
    const partition = `${disk}p1`
    const claimingRunner: CommandRunner = {
      ...runner,
      async run(command) {
        expect(command.args).not.toContain('--all')

        if (command.args?.includes(partition)) {
          claims.use(await open(partition, constants.O_RDONLY | constants.O_EXCL))
        }

        return runner.run(command)
      },
    }

    await expect(wipeWithPartitions(claimingRunner, disk)).rejects.toMatchObject({
      reason: 'in-use',
    })
  })

  it('is wiped together with its partitions, unless a partition is open', async () => {
    await expect(wipeDisk(runner, disk)).rejects.toThrow('has partitions')

    {
      await using _claim = await open(`${disk}p1`, constants.O_RDONLY | constants.O_EXCL)
      await expect(wipeWithPartitions(runner, disk)).rejects.toMatchObject({ reason: 'in-use' })
    }

    const reader = await holdOpen(`${disk}p1`, 60)
    await expect(wipeWithPartitions(runner, disk)).rejects.toMatchObject({
      message: `disk ${disk}p1 is in use`,
      details: [expect.stringMatching(/^open by process \d+ \(sleep\)$/)],
    })
    reader.kill()
    await once(reader, 'exit')
    await tool('dd', 'if=/dev/urandom', `of=${disk}`, 'bs=64k', 'seek=1023', 'count=1')
    await wipeWithPartitions(runner, disk)
    expect(await checkDisksFree(runner, [disk], { wipe: false })).toEqual([disk])

    const content = await readFile(disk)
    const ends = [content.subarray(0, 2 ** 20), content.subarray(-(2 ** 20))]
    expect(ends.every((end) => end.equals(Buffer.alloc(2 ** 20)))).toBe(true)
  })
})
