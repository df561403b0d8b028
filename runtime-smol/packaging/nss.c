/* Linked into the static binaries. Their glibc would otherwise follow the host's nsswitch.conf and
   load its NSS modules, which are built for another glibc and can crash the process. The two
   services below are part of the library itself. */

#include <nss.h>

__attribute__((constructor)) static void use_built_in_services(void) {
    __nss_configure_lookup("hosts", "files dns");
}
