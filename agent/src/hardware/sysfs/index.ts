/** Reads and parses /proc, /sys and host files below a sysroot. */
export { hostFile, hostText } from './host-files.ts'
export {
  byName,
  colonLines,
  compact,
  nonEmptyText,
  numberList,
  parseBoolean,
  parseKeyValueLines,
  pciAddressOf,
  printableAscii,
  sizeBytes,
  uint,
} from './parse.ts'
export { createSysReader, type SysReader } from './reader.ts'
export { type CollectContext, collectSection, type SectionCollector } from './section.ts'
