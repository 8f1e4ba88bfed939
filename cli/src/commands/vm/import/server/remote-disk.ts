/**
 * Reads a disk with the source's qemu-img, which flattens backing chains and leaves out zeros, also
 * on block devices. Each segment is converted into an unlinked file in memory, so the source needs
 * no disk space and keeps nothing if the connection drops.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost, RemoteRun } from '@keelson/shared/exec'
import { wholeMib } from '../spec.ts'
import { runRemote } from './remote.ts'
import {
  CLUSTER_BYTES,
  clustersOf,
  type DiskReader,
  decodeQcow2,
  SEGMENT_BYTES,
  type Segment,
} from './segments.ts'
import type { ImageLocation } from './source.ts'

/**
 * Takes the path, format, offset and length. The disk is the backing file of an empty overlay: that
 * keeps it read-only, pads its end, and accepts every kind of path, including "rbd:…".
 */
const CONVERT = `
  directory=$(mktemp -d /dev/shm/keelson-import.XXXXXX)
  exec 3<>"$directory/overlay" 4<>"$directory/segment"
  rm -r "$directory"
  qemu-img create -q -f qcow2 -u -b "$1" -F "$2" /dev/fd/3 $(($3 + $4))
  input="driver=raw,offset=$3,size=$4,file.driver=qcow2,file.file.filename=/dev/fd/3"`

const READ = `${CONVERT}
  qemu-img convert -O qcow2 -o cluster_size=${CLUSTER_BYTES} --image-opts "$input" /dev/fd/4
  cat <&4`

const HASH = `${CONVERT}
  qemu-img convert -O raw --image-opts "$input" /dev/fd/4
  cmp -s -n "$4" /dev/fd/4 /dev/zero || sha256sum <&4`

/** One image of a backing chain in `qemu-img info`. */
interface ImageInfo {
  readonly filename: string
  readonly 'virtual-size': number
  readonly encrypted?: boolean
}

/** Inspects the image, which works while its VM runs. The size is rounded up to whole MiB. */
export async function openRemoteDisk(
  host: RemoteHost,
  location: ImageLocation,
  backingFiles: readonly string[] = [],
): Promise<DiskReader> {
  const { format, path } = location
  const action = `read ${path}`
  const script = 'qemu-img info --force-share --backing-chain --output=json -f "$2" -- "$1"'
  const chain: ImageInfo[] = JSON.parse(
    await runRemote(host, { action, script, args: [path, format] }),
  )
  if (chain.some(({ encrypted }) => encrypted)) {
    throw new KeelsonError('FAILED_PRECONDITION', `${path} is encrypted`, {
      details: ['copy it to a plain file with qemu-img convert'],
    })
  }

  for (const [index, file] of backingFiles.entries()) {
    await requireSameFile(host, file, chain[index + 1]?.filename ?? '')
  }

  let allocated: Promise<ReadonlySet<number>> | undefined

  async function isAllocated({ offsetBytes }: Segment): Promise<boolean> {
    allocated ??= allocatedSegments(host, location)
    return (await allocated).has(offsetBytes / SEGMENT_BYTES)
  }

  function convert(script: string, segment: Segment, run?: RemoteRun): Promise<string> {
    const args = [path, format, segment.offsetBytes, segment.lengthBytes]
    return runRemote(host, { ...run, action, script, args })
  }

  return {
    sizeBytes: wholeMib(chain[0]!['virtual-size']),
    async read(segment) {
      if (!(await isAllocated(segment))) return clustersOf(segment, () => undefined)

      const parts: Buffer[] = []
      await convert(READ, segment, { onData: (data) => parts.push(data) })
      return decodeQcow2(Buffer.concat(parts), segment)
    },
    async hash(segment) {
      // Each pass maps the disk again, to notice data in what was a hole.
      if (segment.offsetBytes === 0) allocated = undefined
      return (await isAllocated(segment)) ? (await convert(HASH, segment)).slice(0, 64) : ''
    },
  }
}

/** libvirt can override the backing file in an image's header, which qemu-img would follow. */
async function requireSameFile(host: RemoteHost, declared: string, found: string): Promise<void> {
  await runRemote(host, {
    action: `use the backing file ${declared}`,
    script: `[ "$1" -ef "$2" ] ||
      { echo "the image's header does not name it; correct that with qemu-img rebase -u" >&2; exit 1; }`,
    args: [declared, found],
  })
}

/** The numbers of the segments that may hold data. A fragmented image has millions of ranges. */
async function allocatedSegments(
  host: RemoteHost,
  { format, path }: ImageLocation,
): Promise<ReadonlySet<number>> {
  const segments = new Set<number>()
  let isUnderstood = true
  await runRemote(host, {
    action: `read ${path}`,
    script: 'qemu-img map --output=json -f "$2" -- "$1"',
    args: [path, format],
    onLine(line) {
      const range = /^\[?{ "start": (\d+), "length": (\d+),[^{]* "zero": (true|false)[^{]*$/.exec(
        line,
      )
      if (!range) isUnderstood = false
      if (range?.[3] !== 'false') return

      const start = Number(range[1])
      const end = (start + Number(range[2])) / SEGMENT_BYTES
      for (let index = Math.floor(start / SEGMENT_BYTES); index < end; index++) segments.add(index)
    },
  })

  if (isUnderstood) return segments
  throw new KeelsonError('FAILED_PRECONDITION', `qemu-img map has an unknown format for ${path}`)
}
