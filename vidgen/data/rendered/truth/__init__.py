"""The renderer's truth, from which `street-hd` learns. `data drive --pairs N --truth` writes it beside the drives.

    clips             a few consecutive label maps, with their depth, camera motion, lanes, and the whole box of each object
    object_crops      single objects, with their styles and object coordinates
    texture_samples   flat views of houses, trees and the ground

A clip needs no textures, so thousands of different streets cost as little as a few drives. `props` and `actors` vary them, and
`mistakes` adds the errors of a segmenter.
"""
