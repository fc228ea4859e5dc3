"""The renderer's truth, from which `street-hd` learns. `data drive --pairs N --truth` writes it beside the drives.

    glimpses    a few consecutive label maps, with their depth, camera motion, lanes, and the whole box of each object
    portraits   single objects, with their styles and the place on the object that each pixel shows
    swatches    flat views of houses, trees and the ground

A glimpse needs no textures, so thousands of different streets cost as little as a few drives. `props` and `actors` vary them, and
`mistakes` adds the errors of a segmenter.
"""
