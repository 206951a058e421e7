cmake_minimum_required(VERSION 4.4)
project(consumer C CXX)
set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)

find_package(seafoam 0.6 REQUIRED)

foreach(language c cpp)
  foreach(kind seafoam static)
    add_executable(${language}-${kind} main.${language})
    target_link_libraries(${language}-${kind} PRIVATE seafoam::${kind})
  endforeach()
endforeach()
