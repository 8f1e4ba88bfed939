/** Uploads an image file in chunks. */
import { ApiCallError, CODE, callApi, uploadImageFile } from '@keelson/shared/web'
import type { RunContext } from './action.ts'

const CHUNK_BYTES = 512 * 1024
const RETRY_MS = 2_000
const MAX_RETRIES = 30

/** Submitting the same file again resumes its upload. */
const uploadIds = new WeakMap<File, string>()

function readBase64(blob: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader()
    reader.onload = () => resolve(String(reader.result).split(',')[1] ?? '')
    reader.onerror = () => reject(reader.error)
    reader.readAsDataURL(blob)
  })
}

/** Returns the file's SHA-256. Retries for a minute while the coordinator is unreachable. */
export async function uploadFile(
  file: File,
  tenant: string,
  { onProgress, signal }: RunContext,
): Promise<string> {
  const uploadId = uploadIds.get(file) ?? crypto.randomUUID().replaceAll('-', '')
  uploadIds.set(file, uploadId)
  let offsetBytes = 0
  let retries = 0
  for (;;) {
    onProgress?.(offsetBytes / file.size)
    const data = await readBase64(file.slice(offsetBytes, offsetBytes + CHUNK_BYTES))
    const request = { uploadId, tenant, sizeBytes: file.size, offsetBytes, data }
    try {
      const { receivedBytes, sha256 } = await callApi(uploadImageFile, request, signal)
      if (sha256) return sha256

      offsetBytes = receivedBytes
      retries = 0
    } catch (error) {
      const isUnreachable = error instanceof ApiCallError && error.code === CODE.unavailable
      if (!isUnreachable || ++retries > MAX_RETRIES) throw error

      await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    }
  }
}
