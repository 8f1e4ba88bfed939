/** Storage classes: rules that volumes choose by name. */
import type { StorageClassSpec } from '@keelson/shared/model'
import type { CreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCreateClass, decideDeleteClass } from './class.ts'
import { storageClasses } from './resource.ts'
import { decideUpdateClass } from './update.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateClass: CreateFields<StorageClassSpec>
    readonly UpdateClass: ReplaceSpecFields<StorageClassSpec>
    readonly DeleteClass: { readonly name: string }
  }
}

export const storageClass = defineKind({
  resource: storageClasses,
  decisions: {
    CreateClass: decideCreateClass,
    UpdateClass: decideUpdateClass,
    DeleteClass: decideDeleteClass,
  },
})
