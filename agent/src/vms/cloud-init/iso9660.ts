/**
 * Builds a small ISO 9660 image with Rock Ridge names. Unlike an external tool, this gives
 * reproducible bytes and needs no extra package.
 */

const SECTOR_BYTES = 2048
/** The unused system area, which precedes the volume descriptors. */
const SYSTEM_SECTORS = 16
const DESCRIPTOR_SECTORS = 2
const PATHS_SECTOR = SYSTEM_SECTORS + DESCRIPTOR_SECTORS
/** Follows the two path tables, one for each byte order. */
const ROOT_SECTOR = PATHS_SECTOR + 2
const FILES_SECTOR = ROOT_SECTOR + 1
const DIRECTORY = { flags: 2, mode: 0o040555 }
const FILE = { flags: 0, mode: 0o100444 }
/** The entries in the root directory that announce Rock Ridge, which allows long file names. */
const ROCK_RIDGE = 'SP\x07\x01\xbe\xef\0ER\x12\x01\x0a\0\0\x01RRIP_1991A'

/** Builds an image with this label and these files. File names may have letters, digits and "-". */
export function buildIsoImage(label: string, files: Readonly<Record<string, string>>): Buffer {
  // Lay the files out in sequence, each starting at a sector boundary.
  let nextFreeSector = FILES_SECTOR
  const contents = Object.entries(files).map(([name, text]) => {
    const content = Buffer.from(text)
    const extent = { name, content, sector: nextFreeSector }
    nextFreeSector += Math.ceil(content.length / SECTOR_BYTES)
    return extent
  })

  const image = Buffer.alloc(nextFreeSector * SECTOR_BYTES)
  const sectorAt = (number: number) => image.subarray(number * SECTOR_BYTES)

  // The root directory lists itself ("\0"), its parent ("\x01") and the files.
  const rootExtent = { ...DIRECTORY, sector: ROOT_SECTOR, sizeBytes: SECTOR_BYTES }
  const records = [
    directoryRecord('\0', rootExtent, Buffer.from(ROCK_RIDGE, 'latin1')),
    directoryRecord('\x01', rootExtent),
    ...contents.map((file) => fileRecord(file.name, file.sector, file.content.length)),
  ]

  const root = Buffer.concat(records)
  if (root.length > SECTOR_BYTES) throw new RangeError(`${contents.length} files are too many`)

  root.copy(sectorAt(ROOT_SECTOR))
  for (const file of contents) file.content.copy(sectorAt(file.sector))

  // The primary descriptor takes the root's 34-byte record without Rock Ridge entries. The
  // descriptor after it terminates the list of descriptors.
  writePrimaryDescriptor(
    sectorAt(SYSTEM_SECTORS),
    label,
    nextFreeSector,
    directoryRecord('\0', rootExtent).subarray(0, 34),
  )
  sectorAt(SYSTEM_SECTORS + 1).write('\xffCD001\x01', 'latin1')

  // The two path tables have one entry each, the root directory. Its fields are: name length,
  // attribute length, sector (4 bytes) and parent directory number (2 bytes).
  const littleEndianPathTable = [1, 0, ROOT_SECTOR, 0, 0, 0, 1, 0]
  const bigEndianPathTable = [1, 0, 0, 0, 0, ROOT_SECTOR, 0, 1]
  sectorAt(PATHS_SECTOR).set(littleEndianPathTable)
  sectorAt(PATHS_SECTOR + 1).set(bigEndianPathTable)
  return image
}

/**
 * Encodes a file's directory record. A name such as "user-data" becomes the ISO 9660 name
 * "USER_DATA.;1", and the real name is kept in a Rock Ridge "NM" entry.
 */
function fileRecord(name: string, sector: number, sizeBytes: number): Buffer {
  const isoName = `${name.toUpperCase().replaceAll('-', '_')}.;1`

  // The entry has a 5-byte header: "NM", the entry's length, version 1 and no flags.
  const nameEntry = Buffer.from(`NM${String.fromCharCode(5 + name.length)}\x01\0${name}`)
  return directoryRecord(isoName, { ...FILE, sector, sizeBytes }, nameEntry)
}

/** Fills `sector` with the primary volume descriptor. The byte offsets are fixed by ISO 9660. */
function writePrimaryDescriptor(
  sector: Buffer,
  label: string,
  totalSectors: number,
  rootRecord: Buffer,
): void {
  sector.write('\x01CD001\x01', 'latin1') // descriptor type, magic and version
  sector.fill(' ', 8, 72).write(label, 40) // system and volume identifiers
  writeBothEndian32(sector, 80, totalSectors)
  writeBothEndian16(sector, 120, 1) // number of volumes in the set
  writeBothEndian16(sector, 124, 1) // sequence number of this volume
  writeBothEndian16(sector, 128, SECTOR_BYTES)
  writeBothEndian32(sector, 132, 10) // size of a path table in bytes
  sector.writeUInt32LE(PATHS_SECTOR, 140) // location of the little-endian path table
  sector.writeUInt32BE(PATHS_SECTOR + 1, 148) // location of the big-endian path table
  rootRecord.copy(sector, 156)
  sector[156] = rootRecord.length // the record's own length field
  sector.fill(' ', 190, 813) // unused identifiers, such as the publisher

  // Four timestamps of 17 bytes each. Sixteen "0" digits mean "not specified".
  for (let index = 0; index < 4; index++) {
    const offset = 813 + 17 * index
    sector.fill('0', offset, offset + 16)
  }

  sector[881] = 1 // file structure version
}

interface Extent {
  readonly sector: number
  readonly sizeBytes: number
  readonly flags: number
  readonly mode: number
}

/**
 * Encodes the ISO 9660 directory record of one file or directory: a 33-byte header, the identifier,
 * the given Rock Ridge entries, and a Rock Ridge "PX" entry with the POSIX mode.
 */
function directoryRecord(
  identifier: string,
  extent: Extent,
  rockRidge: Buffer = Buffer.alloc(0),
): Buffer {
  const padToEven = (length: number) => length + (length % 2)
  const headerBytes = padToEven(33 + identifier.length)

  const posixAttributes = Buffer.alloc(36)
  posixAttributes.write('PX\x24\x01') // signature, length (36) and version
  writeBothEndian32(posixAttributes, 4, extent.mode)
  writeBothEndian32(posixAttributes, 12, 1) // link count

  // The byte offsets are fixed by ISO 9660.
  const record = Buffer.alloc(padToEven(headerBytes + rockRidge.length + posixAttributes.length))
  record[0] = record.length
  writeBothEndian32(record, 2, extent.sector)
  writeBothEndian32(record, 10, extent.sizeBytes)
  record[25] = extent.flags
  writeBothEndian16(record, 28, 1) // volume sequence number
  record[32] = identifier.length
  record.write(identifier, 33, 'latin1')
  rockRidge.copy(record, headerBytes)
  posixAttributes.copy(record, headerBytes + rockRidge.length)
  return record
}

/** Writes a number in both byte orders, as ISO 9660 requires. */
function writeBothEndian32(buffer: Buffer, offset: number, value: number): void {
  buffer.writeUInt32LE(value, offset)
  buffer.writeUInt32BE(value, offset + 4)
}

function writeBothEndian16(buffer: Buffer, offset: number, value: number): void {
  buffer.writeUInt16LE(value, offset)
  buffer.writeUInt16BE(value, offset + 2)
}
