/** Finds the comments of declarations in proto files that were compiled with source information. */
import type { AnyDesc, DescFile } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'

/** Looks up the comment above a declaration; empty if it has none. */
export function commentsOf(files: readonly DescFile[]): (declaration: AnyDesc) => string {
  const comments = new Map<unknown, string>()
  for (const { proto } of files) {
    for (const { leadingComments, path } of proto.sourceCodeInfo?.location ?? []) {
      if (leadingComments) comments.set(declarationAt(proto, path), leadingComments)
    }
  }

  return ({ proto }) => comments.get(proto) ?? ''
}

/** Follows a source location's path, which alternates field numbers and list indexes. */
function declarationAt(file: FileDescriptorProto, path: readonly number[]): unknown {
  let declaration: unknown = file
  let { fields } = FileDescriptorProtoSchema
  for (let at = 0; at < path.length; at += 2) {
    const field = fields.find(({ number }) => number === path[at])
    if (field?.fieldKind !== 'list' || !field.message) return undefined

    declaration = (declaration as Record<string, unknown[]>)[field.localName]![path[at + 1]!]
    fields = field.message.fields
  }

  return declaration
}
