/* Jansson's loop macros for cppcheck, which reads no system headers. Its option -D cannot define
 * them: a semicolon there silently disables the whole analysis. */
#define json_array_foreach(a, i, v) for ((i) = 0; ((v) = json_array_get(a, i)); (i)++)
#define json_object_foreach(o, k, v) while (((v) = json_next_member(o, &(k))))
#define json_object_foreach_safe(o, n, k, v) while (((v) = json_next_member(o, &(k), &(n))))
