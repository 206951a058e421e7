// The macros with ordinary names that Qt and Windows define before a program includes seafoam.hpp.
#include <algorithm>
#include <chrono>

#define emit
#define foreach(item, list) for (item : list)
#define forever for (;;)
#define signals public
#define slots

#define far
#define interface struct
#define max(a, b) (((a) > (b)) ? (a) : (b))
#define min(a, b) (((a) < (b)) ? (a) : (b))
#define near
#define small char
