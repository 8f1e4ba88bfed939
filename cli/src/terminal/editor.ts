/** Opens text in the user's editor. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInForeground } from '@keelson/shared/exec'

/** Returns the saved text when the editor exits; other users cannot read the temporary file. */
export async function editText(editor: string, text: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'keelson-edit-'))
  const path = join(directory, 'resource.yaml')
  try {
    await writeFile(path, text, { mode: 0o600 })
    await runInForeground(editor, path)
    return await readFile(path, 'utf8')
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}
