/* bcryptprimitives.dll for wine 8, which lacks it. Rust's standard library takes random bytes from
 * the only function here. */
#include <windows.h>

/* It needs the types of the file above. */
#include <ntsecapi.h>

__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE data, SIZE_T length) {
  while (length > 0) {
    const ULONG part = length > 0x10000000 ? 0x10000000 : (ULONG)length;
    if (!RtlGenRandom(data, part))
      return FALSE;
    data += part;
    length -= part;
  }
  return TRUE;
}
