/** `keelson profile verify`: validate hardware profile files and their parent profiles. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { HardwareProfileSpec } from '@keelson/shared/model'
import { type ProfileFile, resolveProfile } from '@keelson/shared/profiles'
import { defineVerb, restArguments, type Session } from '../../verb/index.ts'
import { readProfileFile, readSpecs } from './read.ts'

/** `profile verify`. */
export const lint = defineVerb({
  name: 'verify',
  summary: 'validate hardware profile files and their parent profiles',
  description:
    'Reports all errors at once. The coordinator is contacted only for parent profiles that ' +
    'are not among the files; if it is unreachable, they are skipped with a warning.',
  args: { file: restArguments('YAML files', 'file') },
  examples: ['profile verify rack-a.yaml', 'profile verify base.yaml rack-a.yaml rack-b.yaml'],
  async run({ args: { file: files }, session }) {
    const own = await readAll(session, files)
    const specs = await specsFor(session, own)
    const checked = own.map(({ name }) => {
      const lineage = specs.complete
        ? resolveProfile(name, (one) => specs.known.get(one)).lineage
        : [name]

      return { name, lineage }
    })

    const [only] = checked
    await session.print({
      json: checked.length === 1 ? { lineage: only?.lineage } : { profiles: checked },
      names: checked.map(({ name }) => `profile/${name}`),
      human: () =>
        checked
          .map(({ lineage: [name, ...base] }) => {
            const extending = base.length > 0 ? `, extends ${base.join(', ')}` : ''
            return `profile/${name} is valid${extending}\n`
          })
          .join(''),
    })
  },
})

/** All of them; INVALID_ARGUMENT with the mistakes in every file. */
async function readAll(session: Session, files: readonly string[]): Promise<ProfileFile[]> {
  const read = await Promise.allSettled(files.map((file) => readProfileFile(session, file)))
  const errors = read.flatMap((one) =>
    one.status === 'rejected' ? KeelsonError.from(one.reason) : [],
  )

  const [first] = errors
  if (first && files.length === 1) throw first

  if (first) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${errors.length} of ${files.length} files are invalid`,
      {
        details: errors.flatMap((error) => [
          errorChain(error),
          ...error.details.map((line) => `  ${line}`),
        ]),
      },
    )
  }

  return read.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
}

interface Specs {
  readonly known: ReadonlyMap<string, HardwareProfileSpec>
  /** Whether what the files extend can be among them. */
  readonly complete: boolean
}

async function specsFor(session: Session, own: readonly ProfileFile[]): Promise<Specs> {
  const known = new Map(own.map(({ name, spec }) => [name, spec] as const))
  const others = own.flatMap(({ spec: { extends: base } }) =>
    base === undefined || known.has(base) ? [] : base,
  )
  if (others.length === 0) return { known, complete: true }

  try {
    const stored = await readSpecs(await session.client())
    return { known: new Map([...stored, ...known]), complete: true }
  } catch (error) {
    const names = [...new Set(others)].join(', ')
    session.progress.warn(
      `cannot check ${names}, no coordinator is reachable: ${errorChain(error)}`,
    )

    return { known, complete: false }
  }
}
