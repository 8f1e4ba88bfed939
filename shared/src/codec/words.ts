/** Codecs for API strings with a fixed set of values. Their types are in `model/words.ts`. */
import {
  type Filesystem,
  SECTION_NAMES,
  type SectionName,
  type TaintEffect,
} from '../model/index.ts'
import { type Codec, invalid, word } from './record.ts'

/** A file system that a volume can get. */
export const filesystem = word<Filesystem>('ext4', 'xfs')

/** What a taint does, as in Kubernetes. */
export const taintEffect = word<TaintEffect>('NoSchedule', 'PreferNoSchedule', 'NoExecute')

/** Name of a section; one that is not known is refused. */
export const sectionName: Codec<string, SectionName> = {
  read: (value, path) =>
    SECTION_NAMES.find((name) => name === value) ?? invalid(path, `unknown section "${value}"`),
  write: (value) => value,
}
