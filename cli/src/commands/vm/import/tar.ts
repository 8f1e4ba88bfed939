/** Lists a tar archive by seeking from header to header. Nothing is extracted. */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp, formatSize } from '@keelson/shared/model'
import { type FileRange, readChunk } from '../../image/upload.ts'

const BLOCK_BYTES = 512
const MAX_ENTRIES = 1_000
const MAX_EXTENSION_BYTES = 65_536

interface Header {
  readonly type: string
  readonly name: string
  readonly sizeBytes: number
}

/** The regular files by name. Raises INVALID_ARGUMENT for a truncated or invalid archive. */
export async function listTar(archive: FileRange): Promise<ReadonlyMap<string, FileRange>> {
  if (archive.sizeBytes < BLOCK_BYTES) throw notAnOva(archive)

  const members = new Map<string, FileRange>()
  let extension: Partial<Header> = {}
  for (let offset = 0, count = 0; offset < archive.sizeBytes; count++) {
    if (count === MAX_ENTRIES) throw invalid(archive, `has more than ${MAX_ENTRIES} entries`)

    const block = await readChunk(partOf(archive, 'a header', offset, BLOCK_BYTES), 0)
    if (offset > 0 && block.every((byte) => byte === 0)) break

    const header = parseHeader(block)
    if (!header && offset > 0) throw invalid(archive, `has a damaged header at byte ${offset}`)
    if (!header) throw notAnOva(archive)

    const { name, sizeBytes, type } = { ...header, ...extension }
    const member = partOf(archive, name.replace(/^\.\//, ''), offset + BLOCK_BYTES, sizeBytes)
    if (type === '0') members.set(member.name, member)

    extension = await readExtension(type, member)
    offset = member.startBytes + alignUp(sizeBytes, BLOCK_BYTES)
  }

  return members
}

function notAnOva(archive: FileRange): KeelsonError {
  return invalid(
    archive,
    'is not an OVA, which is an uncompressed tar archive',
    'for an OVF directory: tar -cf vm.ova *.ovf *.mf *.vmdk',
    'for a single disk: keelson image create',
  )
}

function partOf(
  archive: FileRange,
  name: string,
  startBytes: number,
  sizeBytes: number,
): FileRange {
  const missingBytes = startBytes + sizeBytes - archive.sizeBytes
  if (missingBytes <= 0) return { file: archive.file, name, startBytes, sizeBytes }

  const problem = `is truncated: ${name} lacks its last ${formatSize(missingBytes)}`
  throw invalid(archive, problem, 'download or export the OVA again')
}

function parseHeader(block: Buffer): Header | undefined {
  const text = (start: number, length: number): string =>
    untilNul(block.subarray(start, start + length))

  // The checksum field itself counts as spaces.
  const sum = Buffer.from(block)
    .fill(' ', 148, 156)
    .reduce((total, byte) => total + byte, 0)

  // GNU tar writes sizes from 8 GiB in binary.
  const sizeBytes =
    block[124] === 0x80 ? Number(block.readBigUInt64BE(128)) : Number.parseInt(text(124, 12), 8)
  if (Number.parseInt(text(148, 8), 8) !== sum || !(sizeBytes >= 0)) return undefined

  const prefix = text(257, 6) === 'ustar' ? text(345, 155) : ''
  return { type: text(156, 1) || '0', name: (prefix && `${prefix}/`) + text(0, 100), sizeBytes }
}

/** GNU and pax archives put a long name or a large size in an entry before the file. */
async function readExtension(type: string, entry: FileRange): Promise<Partial<Header>> {
  if ((type !== 'L' && type !== 'x') || entry.sizeBytes > MAX_EXTENSION_BYTES) return {}

  const data = await readChunk(entry, 0)
  if (type === 'L') return { name: untilNul(data) }

  const name = /^\d+ path=(.*)$/m.exec(String(data))?.[1]
  const size = /^\d+ size=(\d{1,16})$/m.exec(String(data))?.[1]
  return { ...(name && { name }), ...(size && { sizeBytes: Number(size) }) }
}

function untilNul(data: Buffer): string {
  return String(data).split('\0', 1)[0]!
}

/** The error for a problem of a file. */
export function invalid(
  { name }: Pick<FileRange, 'name'>,
  problem: string,
  ...details: string[]
): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `${name} ${problem}`, { details })
}
