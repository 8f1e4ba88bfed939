/** Runs in the first tier, without Go or OpenTofu. */
import { RESOURCE_NOUNS } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { readText } from '../docs/markdown.ts'
import { appliedKinds } from './kinds.ts'

it('the OpenTofu provider, its test and its manual page cover every resource kind that "keelson apply" supports', async () => {
  const kinds = await appliedKinds()
  const source = readText('deploy/opentofu/internal/provider/kinds.go')
  const listed = [...source.matchAll(/message: +"(\w+)"/g)]
  expect(listed.map(([, message]) => message).sort()).toEqual(
    kinds.map(({ message }) => message).sort(),
  )

  for (const { message, noun, type } of kinds) {
    expect(RESOURCE_NOUNS).toHaveProperty(message, noun)
    expect(readText('test/opentofu/every-kind.tf')).toContain(`resource "${type}"`)
    expect(readText('docs/how-to/automation/opentofu.md')).toContain(`\`${type}\``)
  }
})
