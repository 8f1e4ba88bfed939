/** The descriptors of the public API with their comments, which shared/src/gen leaves out. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { type AnyDesc, createFileRegistry, type DescFile, fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { commentsOf } from '../../../shared/src/generator/comments.ts'
import { ROOT } from '../markdown.ts'
import { escapeText } from './page.ts'

/** The package keelson.v1. */
export interface Api {
  readonly files: readonly DescFile[]
  /** The comment above a declaration, as Markdown. */
  commentOf(declaration: AnyDesc): string
}

/** Compiles proto/ with buf. */
export function loadApi(): Api {
  const bytes = execFileSync(
    join(ROOT, 'node_modules/.bin/buf'),
    ['build', '--as-file-descriptor-set', '--path', 'keelson/v1', '-o', '-'],
    { cwd: join(ROOT, 'proto'), maxBuffer: 2 ** 26 },
  )

  const files = [...createFileRegistry(fromBinary(FileDescriptorSetSchema, bytes)).files]
    .filter(({ name, proto }) => proto.package === 'keelson.v1' && name !== 'keelson/v1/options')
    .sort((a, b) => (a.name < b.name ? -1 : 1))

  const commentOf = commentsOf(files)
  return { files, commentOf: (declaration) => escapeText(commentOf(declaration)) }
}
