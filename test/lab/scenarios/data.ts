/** Data that can be told from any other, written and read as a user of the device would. */
import type { LabHost } from '../index.ts'

const DEVICES = '/run/keelson/volumes'

/** Fills the first 8 MiB of a volume from a seed, durably; resolves to their checksum. */
export async function write(host: LabHost, volume: string, seed: string): Promise<string> {
  const key = Buffer.from(seed).toString('hex').padEnd(64, '0').slice(0, 64)
  await host.ok(`
    openssl enc -aes-256-ctr -K ${key} -iv 0 -in /dev/zero 2>/dev/null | head -c 8M |
      dd of=${DEVICES}/${volume} bs=1M iflag=fullblock oflag=direct \\
        conv=notrunc,nocreat,fsync status=none`)

  return readSum(host, volume)
}

/** Checksum of the first 8 MiB of a volume, as its disk has them. */
export async function readSum(host: LabHost, volume: string): Promise<string> {
  return host.ok(`
    set -o pipefail
    dd if=${DEVICES}/${volume} bs=1M count=8 iflag=direct status=none | sha256sum`)
}
