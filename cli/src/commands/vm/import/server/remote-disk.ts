/**
 * Reads a disk with the source's qemu-img, which flattens backing chains and leaves out zeros, also
 * on block devices. Each segment is converted into a temporary file in memory, so the source needs
 * no disk space and keeps nothing if the connection drops.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost, RemoteRun } from '@keelson/shared/exec'
import { wholeMib } from '../spec.ts'
import { runRemote } from './remote.ts'
import {
  CLUSTER_BYTES,
  type DiskReader,
  decodeQcow2,
  emptyClusters,
  hashPieces,
  joinClusters,
  PIECE_BYTES,
  SEGMENT_BYTES,
  type Segment,
} from './segments.ts'
import type { ImageLocation, ImageRef, OpenOptions } from './source.ts'

/**
 * Takes the path, format, offset, length and options. The disk is the backing file of an empty
 * overlay: that keeps it read-only, pads its end, and accepts every kind of path, such as "rbd:…".
 */
const CONVERT = `
  directory=$(mktemp -d /dev/shm/keelson-import.XXXXXX)
  exec 3<>"$directory/overlay" 4<>"$directory/segment"
  rm -r "$directory"
  qemu-img create -q -f qcow2 -u -b "$1" -F "$2" /dev/fd/3 $(($3 + $4))
  input="driver=raw,offset=$3,size=$4,file.driver=qcow2,file.file.filename=/dev/fd/3"`

const READ = `${CONVERT}
  qemu-img convert $5 -O qcow2 -o cluster_size=${CLUSTER_BYTES} --image-opts "$input" /dev/fd/4
  cat <&4`

/** One sha256sum reads all pieces, because starting one for each takes longer than the hashing. */
const HASH = `${CONVERT}
  qemu-img convert $5 -O raw --image-opts "$input" /dev/fd/4
  if cmp -s -n "$4" /dev/fd/4 /dev/zero; then exit; fi
  directory=$(mktemp -d /dev/shm/keelson-import.XXXXXX)
  trap 'rm -r "$directory"' EXIT
  trap 'exit 1' HUP INT PIPE TERM
  split -b ${PIECE_BYTES} - "$directory/" <&4
  sha256sum "$directory"/*`

/** The kernel sets a file's change time at each write, and no program can set it back. */
const VERSION = `for file; do
    [ -f "$file" ] || { echo unknown; exit; }
    stat --dereference --format='%i %s %z' -- "$file"
  done`

/** Holds a variable store or a TPM's state. */
const FIRMWARE_FILE = { offsetBytes: 0, lengthBytes: 640 * 1024 } as const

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
  { backingFiles = [], isWarm }: Pick<ImageRef, 'backingFiles'> & Pick<OpenOptions, 'isWarm'>,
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

  // Without this option, QEMU's lock on an image stops a read once its VM has been started.
  const options = isWarm ? '--force-share' : ''
  let allocated: Promise<Allocation> | undefined

  async function isAllocated({ offsetBytes }: Segment): Promise<boolean> {
    allocated ??= allocationOf(host, location, options)
    return (await allocated).segments.has(Math.floor(offsetBytes / SEGMENT_BYTES))
  }

  function convert(script: string, segment: Segment, run?: RemoteRun): Promise<string> {
    const args = [path, format, segment.offsetBytes, segment.lengthBytes, options]
    return runRemote(host, { ...run, action, script, args })
  }

  return {
    sizeBytes: wholeMib(chain[0]!['virtual-size']),
    transferBytes: async () => (await allocationOf(host, location, '--force-share')).dataBytes,
    async read(segment) {
      if (!(await isAllocated(segment))) return emptyClusters(segment)

      const parts: Buffer[] = []
      await convert(READ, segment, { onData: (data) => parts.push(data) })
      return decodeQcow2(Buffer.concat(parts), segment)
    },
    async hash(segment) {
      // Each pass maps the disk again, to notice data in what was a hole.
      if (segment.offsetBytes === 0) allocated = undefined

      const output = (await isAllocated(segment)) ? await convert(HASH, segment) : ''
      if (output === '') return hashPieces(emptyClusters(segment))

      const hashes = output.match(/^[\da-f]{64}/gm) ?? []
      if (hashes.length === Math.ceil(segment.lengthBytes / PIECE_BYTES)) return hashes
      throw new KeelsonError('DATA_LOSS', `the source has sent incomplete checksums of ${path}`)
    },
    async version() {
      const args = chain.map(({ filename }) => filename)
      const output = await runRemote(host, { action, script: VERSION, args })
      return output.includes('unknown') ? undefined : output
    },
  }
}

/** The start of a variable store or of a TPM's state. libvirt creates these at the first start. */
export async function readRemoteFirmware(
  host: RemoteHost,
  location: ImageLocation,
  isWarm: boolean,
): Promise<Buffer> {
  const script = 'case $1 in /*) [ -s "$1" ] || [ -b "$1" ] || echo missing; esac'
  if (await runRemote(host, { action: 'find the firmware', script, args: [location.path] })) {
    return Buffer.alloc(0)
  }

  return joinClusters(await (await openRemoteDisk(host, location, { isWarm })).read(FIRMWARE_FILE))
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

interface Allocation {
  /** The numbers of the segments that may hold data. */
  readonly segments: ReadonlySet<number>
  readonly dataBytes: number
}

/** A fragmented image has millions of ranges, so they are not kept. */
async function allocationOf(
  host: RemoteHost,
  { format, path }: ImageLocation,
  options: string,
): Promise<Allocation> {
  const segments = new Set<number>()
  let dataBytes = 0
  let isUnderstood = true
  await runRemote(host, {
    action: `read ${path}`,
    script: 'qemu-img map $3 --output=json -f "$2" -- "$1"',
    args: [path, format, options],
    onLine(line) {
      const range = /^\[?{ "start": (\d+), "length": (\d+),[^{]* "zero": (true|false)[^{]*$/.exec(
        line,
      )
      if (!range) isUnderstood = false
      if (range?.[3] !== 'false') return

      dataBytes += Number(range[2])

      const start = Number(range[1])
      const end = (start + Number(range[2])) / SEGMENT_BYTES
      for (let index = Math.floor(start / SEGMENT_BYTES); index < end; index++) segments.add(index)
    },
  })

  if (isUnderstood) return { segments, dataBytes }
  throw new KeelsonError('FAILED_PRECONDITION', `qemu-img map has an unknown format for ${path}`)
}
