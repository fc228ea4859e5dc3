"""The generator of `street-hd`: networks find the place that each pixel shows, and learned textures supply its color.

Read `network` first. It calls the other files in this order:

    geometry     predicts depth, the horizon, the lanes and the boxes of objects from the label map
    camera       finds the camera's motion between two label maps
    walls        carries the places on houses, trees and fences along that motion
    ground       does the same for the road, and paints its lane markings
    background   looks these places up in `textures`
    tracks       follows objects from frame to frame, each with its own style
    foreground   finds the places on objects, and looks them up
    decoder      adds shading and soft edges, and predicts the occlusion mask

`catalog` lists what has a texture, `losses` compares the predictions with the renderer's truth, and `model` joins all of it to the
recurrence and the discriminators. `fast` repeats three steps as compiled loops, and can be skipped.
"""
