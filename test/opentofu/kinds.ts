/** The kinds that `keelson apply` manages, which the provider must manage too. */
import { nouns } from '../../cli/src/commands/index.ts'
import { isResourceNoun } from '../../cli/src/noun/index.ts'

/** A kind's names in the API, the CLI and OpenTofu. */
export interface AppliedKind {
  readonly message: string
  readonly noun: string
  readonly type: string
}

/** Loads them from the CLI's commands. */
export async function appliedKinds(): Promise<AppliedKind[]> {
  const contents = await Promise.all(nouns.map((noun) => noun.load()))
  return contents.flatMap((content) => {
    if (!isResourceNoun(content) || !content.definition.manifest) return []

    const { kind, resource } = content.definition
    const type = `keelson${resource.replace(/[A-Z]/g, '_$&').toLowerCase()}`
    return { message: resource, noun: kind.singular, type }
  })
}
