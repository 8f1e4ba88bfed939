/** Hands data to the browser as a download. */

/** The browser never shows the content. A data URL would leave it in the list of downloads. */
export function saveFile(name: string, parts: BlobPart[]): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}
