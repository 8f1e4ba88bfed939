/**
 * Builds a small ISO 9660 image with Rock Ridge names. Unlike an external tool, this gives
 * reproducible bytes and needs no extra package.
 */

const SECTOR_BYTES = 2048
/** Sectors that are no part of the file system; what describes it follows. */
const SYSTEM_SECTORS = 16
const DESCRIPTOR_SECTORS = 2
const PATHS_SECTOR = SYSTEM_SECTORS + DESCRIPTOR_SECTORS
/** The table of paths is there in both byte orders. */
const ROOT_SECTOR = PATHS_SECTOR + 2
const FILES_SECTOR = ROOT_SECTOR + 1
const DIRECTORY = { flags: 2, mode: 0o040555 }
const FILE = { flags: 0, mode: 0o100444 }
/** Says in the root that there are longer names. */
const ROCK_RIDGE = 'SP\x07\x01\xbe\xef\0ER\x12\x01\x0a\0\0\x01RRIP_1991A'

/** A disk with this label and these files, whose names are of letters, digits and "-". */
export function buildIsoImage(label: string, files: Readonly<Record<string, string>>): Buffer {
  let sector = FILES_SECTOR
  const contents = Object.entries(files).map(([name, text]) => {
    const content = Buffer.from(text)
    const place = { name, content, sector }
    sector += Math.ceil(content.length / SECTOR_BYTES)
    return place
  })

  const disk = Buffer.alloc(sector * SECTOR_BYTES)
  const at = (number: number) => disk.subarray(number * SECTOR_BYTES)

  const itself = { ...DIRECTORY, sector: ROOT_SECTOR, sizeBytes: SECTOR_BYTES }
  const records = [
    recordOf('\0', itself, Buffer.from(ROCK_RIDGE, 'latin1')),
    recordOf('\x01', itself),
    ...contents.map((file) => {
      const place = { ...FILE, sector: file.sector, sizeBytes: file.content.length }
      const name = Buffer.from(`NM${String.fromCharCode(5 + file.name.length)}\x01\0${file.name}`)
      return recordOf(`${file.name.toUpperCase().replaceAll('-', '_')}.;1`, place, name)
    }),
  ]

  const root = Buffer.concat(records)
  if (root.length > SECTOR_BYTES) throw new RangeError(`${contents.length} files are too many`)

  root.copy(at(ROOT_SECTOR))
  for (const file of contents) file.content.copy(at(file.sector))

  describe(at(SYSTEM_SECTORS), label, sector, recordOf('\0', itself).subarray(0, 34))
  at(SYSTEM_SECTORS + 1).write('\xffCD001\x01', 'latin1')

  // One entry, for the root: its name is one zero.
  at(PATHS_SECTOR).set([1, 0, ROOT_SECTOR, 0, 0, 0, 1, 0])
  at(PATHS_SECTOR + 1).set([1, 0, 0, 0, 0, ROOT_SECTOR, 0, 1])
  return disk
}

/** The primary descriptor. */
function describe(sector: Buffer, label: string, sectors: number, root: Buffer): void {
  sector.write('\x01CD001\x01', 'latin1')
  sector.fill(' ', 8, 72).write(label, 40)
  both32(sector, 80, sectors)
  both16(sector, 120, 1)
  both16(sector, 124, 1)
  both16(sector, 128, SECTOR_BYTES)
  both32(sector, 132, 10)
  sector.writeUInt32LE(PATHS_SECTOR, 140)
  sector.writeUInt32BE(PATHS_SECTOR + 1, 148)
  root.copy(sector, 156)
  sector[156] = root.length
  sector.fill(' ', 190, 813)

  // Four unspecified timestamps.
  for (let time = 0; time < 4; time++) sector.fill('0', 813 + 17 * time, 829 + 17 * time)
  sector[881] = 1
}

interface Place {
  readonly sector: number
  readonly sizeBytes: number
  readonly flags: number
  readonly mode: number
}

/** An entry of a directory; what stands after its name is for those who know Rock Ridge. */
function recordOf(identifier: string, place: Place, more: Buffer = Buffer.alloc(0)): Buffer {
  const even = (length: number) => length + (length % 2)
  const head = even(33 + identifier.length)
  const rights = Buffer.alloc(36)
  rights.write('PX\x24\x01')
  both32(rights, 4, place.mode)
  both32(rights, 12, 1)

  const record = Buffer.alloc(even(head + more.length + rights.length))
  record[0] = record.length
  both32(record, 2, place.sector)
  both32(record, 10, place.sizeBytes)
  record[25] = place.flags
  both16(record, 28, 1)
  record[32] = identifier.length
  record.write(identifier, 33, 'latin1')
  more.copy(record, head)
  rights.copy(record, head + more.length)
  return record
}

/** A number in both byte orders. */
function both32(buffer: Buffer, offset: number, value: number): void {
  buffer.writeUInt32LE(value, offset)
  buffer.writeUInt32BE(value, offset + 4)
}

function both16(buffer: Buffer, offset: number, value: number): void {
  buffer.writeUInt16LE(value, offset)
  buffer.writeUInt16BE(value, offset + 2)
}
